// Rows with small values: single calls, a key with many versions, long keys and large transactions.

package main

import (
	"strings"

	v3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

// etcd's limit for the operations of a transaction.
const txnOpsMax = 128

func kvGroup(z sizes) group {
	n, size, versions := z.near(1000, "keys"), z.near(100, "size"), z.near(20_000, "versions")
	long, longKeys := strings.Repeat("/long", z.near(800, "length")), z.near(2000, "long keys")
	puts := func(p string, count, i int) []v3.Op {
		return each(count, func(j int) v3.Op { return v3.OpPut(freshKey(p, i*count+j), value(size, j)) })
	}
	compares := func(name string, comparison func(k string, i int) v3.Cmp) row {
		all := each(txnOpsMax, func(i int) v3.Cmp { return comparison(key("/k/", i), i) })
		return read(name, func(s *server, _ int) { s.compare(all...) })
	}
	hot := func(r row) row { return r.atOnce(16).sized("%d versions of %d B", versions, size) }
	withLongKeys := func(r row) row { return r.sized("%d keys, %d B long", longKeys, len(key(long, 0))) }
	setup := func(s *server) {
		s.fill("/k/", n, size)
		s.fill(long, longKeys, 10)
		s.oldRevision = s.revision() + 1000
		parallel(versions, 256, func(i int) { s.put("hot", value(size, i)) })
	}
	return group{name: z.group, sizes: keysOf(n, size), setup: setup, rows: []row{
		getRow("get, alone", key("/k/", 0), 1),
		getRow("serializable get, alone", key("/k/", 0), 1, v3.WithSerializable()),
		write("put, alone", func(s *server, i int) { s.put(key("/p/", i), "v") }),
		write("delete of nothing", func(s *server, _ int) { must(s.Delete(s.ctx, "none")) }).atOnce(16),
		hot(getRow("hot key", "hot", 1)),
		hot(read("hot key, old revision", func(s *server, _ int) {
			want(len(s.get("hot", v3.WithRev(s.oldRevision)).Kvs), 1)
		})),
		hot(write("hot key, put", func(s *server, _ int) { s.put("hot", "v") })),
		hot(write("hot key, put and delete", func(s *server, _ int) {
			s.put("flip", "v")
			must(s.Delete(s.ctx, "flip"))
		})),
		withLongKeys(getRow("long keys, get", key(long, 7), 1).atOnce(16)),
		withLongKeys(getRow("long keys, count", long, 0, prefix, v3.WithCountOnly())),
		withLongKeys(getRow("long keys, list", long, longKeys, prefix)),
		withLongKeys(write("long keys, put", func(s *server, i int) { s.put(freshKey(long[1:], i), "v") }).atOnce(16)),
		write("128 puts", func(s *server, i int) { s.txn(puts("/t/", txnOpsMax, i)...) }),
		read("128 gets", func(s *server, _ int) {
			s.txn(each(txnOpsMax, func(i int) v3.Op { return v3.OpGet(key("/k/", i)) })...)
		}),
		write("128 deletes of ranges", func(s *server, _ int) {
			s.txn(each(txnOpsMax, func(i int) v3.Op { return v3.OpDelete(key("/none/", i), prefix) })...)
		}),
		write("60 nested of 60 puts", func(s *server, i int) {
			s.txn(each(60, func(j int) v3.Op { return v3.OpTxn(nil, puts("/n/", 60, i*60+j), nil) })...)
		}),
		write("nested 30 deep", func(s *server, i int) {
			op := v3.OpGet("none")
			for _, put := range puts("/o/", 30, i) {
				op = v3.OpTxn(nil, []v3.Op{put, op}, nil)
			}
			s.txn(op)
		}),
		compares("128 compares of values", func(k string, i int) v3.Cmp {
			return v3.Compare(v3.Value(k), "=", value(size, i))
		}),
		compares("128 compares of ranges", func(k string, _ int) v3.Cmp {
			return v3.Compare(v3.Version(k), ">", 0).WithRange("/k0")
		}),
		write("STM", func(s *server, i int) {
			must(concurrency.NewSTM(s.Client, func(t concurrency.STM) error {
				// This read conflicts with the next operation's write.
				t.Get(key("/s/", (i+1)%50))
				t.Put(key("/s/", i%50), t.Get(key("/k/", i%50)))
				return nil
			}))
		}).atOnce(8),
	}}
}
