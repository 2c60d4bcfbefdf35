// Rows that read and write values in a store that is larger than our cache of 32 MiB.

package main

import v3 "go.etcd.io/etcd/client/v3"

// getPage reads the i-th of the full pages of n keys. After the last page, it begins again.
func (s *server) getPage(i, page, n int) {
	first := i % (n / page) * page
	want(len(s.get(key("/v/", first), v3.WithRange(key("/v/", first+page))).Kvs), page)
}

func (s *server) getValue(k string, size int) { want(len(s.get(k).Kvs[0].Value), size) }

func valueGroup(z sizes, nominalSize int, tls string) group {
	size := z.near(nominalSize, "size")
	// At least 42 MB, whatever is drawn.
	n := z.near(min(100_000_000, 60_000*nominalSize), "bytes") / size
	page := min(z.near(500, "page"), z.near(6_000_000, "bytes of a page")/size)
	keys := func(share float64) func(int) string {
		order := scattered(n, share)
		return func(i int) string { return key("/v/", order(i)) }
	}
	getKey, loneKey := keys(getStride), keys(loneGetStride)
	prevKVKey, ignoredKey := keys(prevKVStride), keys(ignoreValueStride)
	paged := func(r row) row { return r.sized("%s, %d on a page", keysOf(n, size), page) }
	setup := func(s *server) { s.fill("/v/", n, size) }
	return group{name: z.group, sizes: keysOf(n, size), tls: tls, setup: setup, rows: []row{
		getRow("get of one key", key("/v/", 0), 1).atOnce(8),
		read("get", func(s *server, i int) { s.getValue(getKey(i), size) }).atOnce(8),
		read("get, alone", func(s *server, i int) { s.getValue(loneKey(i+n/2), size) }),
		paged(read("the same page", func(s *server, _ int) { s.getPage(0, page, n) })),
		paged(read("page", func(s *server, i int) { s.getPage(i, page, n) })),
		write("put", func(s *server, i int) { s.put(key("/w/", i), value(size, i)) }).atOnce(8),
		write("put, alone", func(s *server, i int) { s.put(key("/x/", i), value(size, i)) }),
		write("put with prev_kv", func(s *server, i int) { s.put(prevKVKey(i), value(size, i), v3.WithPrevKV()) }).
			atOnce(8),
		write("put with ignore_value", func(s *server, i int) { s.put(ignoredKey(i), "", v3.WithIgnoreValue()) }).
			atOnce(8),
	}}
}

// oldValueGroup reads a value such as a configuration again and again. Later writes have pushed it out of the cache.
func oldValueGroup(z sizes) group {
	size, page := z.near(12_000, "size"), z.near(500, "page")
	n := z.near(100_000_000, "bytes") / size
	medium, large := z.near(12_000, "medium"), z.near(300_000, "large")
	alone := func(k string, valueSize int) row {
		return read("get of a "+k+" value", func(s *server, _ int) { s.getValue(k, valueSize) }).
			sized("%d B", valueSize)
	}
	// One operation is a page and the gets. There are enough gets to cost about as much as the page.
	besideLists := func(k string, valueSize, gets int) row {
		return read("gets of a "+k+" value beside lists", func(s *server, i int) {
			parallel(2, 2, func(task int) {
				if task == 0 {
					s.getPage(i, page, n)
					return
				}
				for range gets {
					s.getValue(k, valueSize)
				}
			})
		}).sized("%d gets of %d B for each page of %s", gets, valueSize, keysOf(page, size))
	}
	setup := func(s *server) {
		s.put("medium", value(medium, 1))
		s.put("large", value(large, 2))
		s.fill("/v/", n, size)
	}
	return group{name: z.group, setup: setup, rows: []row{
		alone("medium", medium),
		alone("large", large),
		besideLists("medium", medium, 50),
		besideLists("large", large, 20),
	}}
}
