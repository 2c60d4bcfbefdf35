// Rows for watches: catch-ups, live events, and writes beside many watchers.

package main

import (
	"context"
	"time"

	v3 "go.etcd.io/etcd/client/v3"
)

// watch spreads n watchers over some streams. They replace the watchers of earlier rows.
func (s *server) watch(n, streams int, keyOf func(int) string, options ...v3.OpOption) {
	s.connectSecond("")
	s.watches = make([]v3.WatchChan, n)
	watchers := each(streams, func(int) v3.Watcher { return v3.NewWatcher(s.second) })
	parallel(n, 16, func(i int) { s.watches[i] = watchers[i%streams].Watch(s.second.Ctx(), keyOf(i), options...) })
}

func sameKey(k string) func(int) string { return func(int) string { return k } }

func awaitResponse(watch v3.WatchChan) v3.WatchResponse {
	select {
	case response, isOpen := <-watch:
		check(response.Err())
		if !isOpen {
			panic("the watch is closed")
		}
		return response
	case <-time.After(time.Minute):
		panic("the watch got no response for a minute")
	}
}

func awaitEvents(watch v3.WatchChan, n int) {
	for n > 0 {
		n -= len(awaitResponse(watch).Events)
	}
}

func catchUpRow(name, k string, events, size int, options ...v3.OpOption) row {
	options = append(options, v3.WithRev(2))
	return read("catch up, "+name, func(s *server, _ int) {
		ctx, cancel := context.WithCancel(s.ctx)
		defer cancel()
		awaitEvents(s.Watch(ctx, k, options...), events)
	}).sized("%d × %d B", events, size)
}

// liveRow sends each put to one watcher on each stream.
func liveRow(name string, streams, size int, options ...v3.OpOption) row {
	return write(name, func(s *server, i int) {
		s.put(name, value(size, i))
		for _, watch := range s.watches {
			awaitEvents(watch, 1)
		}
	}).after(func(s *server) { s.watch(streams, streams, sameKey(name), options...) }).sized("%d B", size)
}

func createAndCancelRow(name string, hasOwnStream bool) row {
	return read(name, func(s *server, i int) {
		ctx, cancel := context.WithCancel(s.ctx)
		defer cancel()
		watcher := s.Watcher
		if hasOwnStream {
			watcher = v3.NewWatcher(s.Client)
			defer watcher.Close()
		}
		awaitResponse(watcher.Watch(ctx, key("/c/", i), prefix, v3.WithCreatedNotify()))
	}).after(func(s *server) { s.Watch(s.ctx, "keeps the stream open") })
}

func watchGroup(z sizes) group {
	smallKeys, small := z.near(10_000, "small keys"), z.near(100, "small")
	largeKeys, large := z.near(2000, "large keys"), z.near(12_000, "large")
	prefixes, watchers, deleted := z.near(10_000, "prefixes"), z.near(1000, "watchers"), z.near(20_000, "deleted")
	watchPrefixes := func(s *server) { s.watch(prefixes, 10, func(i int) string { return key("/m/", i) }, prefix) }
	putBeside := func(name, k string, option v3.OpOption) row {
		return write("put beside "+name, func(s *server, _ int) { s.put(k, "v") }).
			after(func(s *server) { s.watch(watchers, 10, sameKey(k), option) }).sized("%d watchers", watchers)
	}
	setup := func(s *server) {
		for range 2 {
			s.fill("/small/", smallKeys, small)
			s.fill("/large/", largeKeys, large)
		}
		must(s.Delete(s.ctx, key("/small/", 0)))
	}
	return group{name: z.group, setup: setup, rows: []row{
		catchUpRow("small values", "/small/", 2*smallKeys, small, prefix),
		catchUpRow("small values with prev_kv", "/small/", 2*smallKeys, small, prefix, v3.WithPrevKV()),
		catchUpRow("one key", key("/small/", 7), 2, small).sized("2 of %d events", 2*(smallKeys+largeKeys)),
		catchUpRow("deletes only", "/small/", 1, small, prefix, v3.WithFilterPut()).
			sized("1 of %d events", 2*(smallKeys+largeKeys)),
		catchUpRow("large values", "/large/", 2*largeKeys, large, prefix),
		catchUpRow("large values with prev_kv", "/large/", 2*largeKeys, large, prefix, v3.WithPrevKV()),
		catchUpRow("large values in fragments", "/large/", 2*largeKeys, large, prefix, v3.WithFragment()),
		createAndCancelRow("create and cancel", false),
		createAndCancelRow("create and cancel a stream", true),
		liveRow("one event at a time", 1, small),
		liveRow("100 streams", 100, small),
		liveRow("100 streams, near 12 KB", 100, large),
		liveRow("near 100 KB with prev_kv", 1, z.near(100_000, "100 KB"), v3.WithPrevKV()),
		liveRow("10 streams, near 1 MB", 10, z.near(1_000_000, "1 MB")),
		write("put beside many prefixes", func(s *server, i int) {
			s.put(key("/m/", i%prefixes), "v")
			awaitEvents(s.watches[i%prefixes], 1)
		}).after(watchPrefixes).sized("%d prefixes", prefixes),
		read("progress beside many prefixes", func(s *server, _ int) {
			check(s.RequestProgress(s.ctx))
			awaitResponse(s.watches[0])
		}).after(func(s *server) {
			watchPrefixes(s)
			s.watches[0] = s.Watch(s.ctx, "progress")
		}).sized("%d prefixes", prefixes),
		putBeside("filtered watchers", "f", v3.WithFilterPut()),
		putBeside("watchers of a future revision", "g", v3.WithRev(1<<40)),
		once("delete of many watched keys", func(s *server) {
			must(s.Delete(s.ctx, "/d/", prefix))
			awaitEvents(s.watches[0], deleted)
		}).after(func(s *server) {
			s.fill("/d/", deleted, small)
			s.watch(1, 1, sameKey("/d/"), prefix, v3.WithPrevKV())
		}).sized("%s", keysOf(deleted, small)),
	}}
}
