// Rows that read or delete a whole range: lists, sorts, filters, counts and comparisons.

package main

import (
	"io"
	"math"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	v3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
)

func (s *server) countStreamedKeys(p string) (n int) {
	request := &pb.RangeRequest{Key: []byte(p), RangeEnd: []byte(v3.GetPrefixRangeEnd(p))}
	kv := pb.NewKVClient(s.ActiveConnection())
	parts := must(kv.RangeStream(s.ctx, request, grpc.MaxCallRecvMsgSize(math.MaxInt32)))
	for part, err := parts.Recv(); err != io.EOF; part, err = parts.Recv() {
		n += len(must(part, err).RangeResponse.Kvs)
	}
	return n
}

func rangeGroup(z sizes, nominalKeys, nominalSize int) group {
	n, size, page := z.near(nominalKeys, "keys"), z.near(nominalSize, "size"), z.near(500, "page")
	one, by := v3.WithLimit(1), v3.WithSort
	deletes := func(name, p string, options ...v3.OpOption) row {
		ranges := max(5000/n, 1)
		return write(name, func(s *server, i int) {
			want(must(s.Delete(s.ctx, key(p, i), append(options, prefix)...)).Deleted, int64(n))
		}).times(ranges).after(func(s *server) {
			for i := range ranges {
				s.fill(key(p, i), n, size)
			}
		})
	}
	setup := func(s *server) {
		s.fill("/k/", n, size)
		s.oldRevision = s.revision()
		s.fill("/k/", n, size)
	}
	return group{name: z.group, sizes: keysOf(n, size), setup: setup, rows: []row{
		getRow("list", "/k/", n, prefix),
		read("RangeStream", func(s *server, _ int) { want(s.countStreamedKeys("/k/"), n) }),
		getRow("descending", "/k/", n, prefix, by(v3.SortByKey, v3.SortDescend)),
		getRow("last key", "/k/", 1, v3.WithLastKey()...),
		getRow("sort by value", "/k/", n, prefix, by(v3.SortByValue, v3.SortAscend)),
		getRow("sort by value, limit 1", "/k/", 1, prefix, one, by(v3.SortByValue, v3.SortAscend)),
		getRow("sort by mod", "/k/", n, prefix, by(v3.SortByModRevision, v3.SortDescend)),
		getRow("sort by version, keys only", "/k/", n, prefix, v3.WithKeysOnly(), by(v3.SortByVersion, v3.SortAscend)),
		getRow("first created", "/k/", 1, v3.WithFirstCreate()...),
		getRow("filter that nothing passes", "/k/", 0, prefix, v3.WithMinModRev(1<<40)),
		getRow("filter, limit 1", "/k/", 1, prefix, one, v3.WithMaxCreateRev(1<<40)),
		getRow("count only", "/k/", 0, prefix, v3.WithCountOnly()),
		getRow("keys only", "/k/", n, prefix, v3.WithKeysOnly()),
		getRow("limit 1", "/k/", 1, prefix, one),
		read("limit 1, old revision", func(s *server, _ int) {
			want(s.get("/k/", prefix, one, v3.WithRev(s.oldRevision)).Count, int64(n))
		}),
		read("list, old revision", func(s *server, _ int) {
			want(len(s.get("/k/", prefix, v3.WithRev(s.oldRevision)).Kvs), n)
		}),
		read("pages", func(s *server, _ int) {
			for i := 0; i < n; i += page {
				got := s.get(key("/k/", i), v3.WithRange("/k0"), v3.WithLimit(int64(page)), v3.WithRev(s.oldRevision))
				want(len(got.Kvs), min(page, n-i))
			}
		}).sized("%s, %d on a page", keysOf(n, size), page),
		read("list in a transaction", func(s *server, _ int) { s.txn(v3.OpGet("/k/", prefix)) }),
		write("list beside a put", func(s *server, _ int) { s.txn(v3.OpPut("x", ""), v3.OpGet("/k/", prefix)) }),
		read("compare versions of all", func(s *server, _ int) {
			s.compare(v3.Compare(v3.Version("/k/"), ">", 0).WithPrefix())
		}),
		read("compare values of all", func(s *server, _ int) {
			s.compare(v3.Compare(v3.Value("/k/"), "!=", "x").WithPrefix())
		}),
		deletes("delete", "/d/"),
		deletes("delete with prev_kv", "/e/", v3.WithPrevKV()),
	}}
}
