// Rows for leases.

package main

import (
	"fmt"

	v3 "go.etcd.io/etcd/client/v3"
)

func (s *server) grant(seconds int64) v3.LeaseID { return must(s.Grant(s.ctx, seconds)).ID }

func leaseGroup(z sizes) group {
	const hour = 3600
	keys, size := z.near(20_000, "keys"), z.near(100, "size")
	leases, expiring := z.near(20_000, "leases"), z.near(3000, "expiring")
	leaseWith := func(n int) func(*server) {
		return func(s *server) {
			s.leaseID = s.grant(hour)
			s.fill(fmt.Sprintf("/l%d/", s.leaseID), n, size, v3.WithLease(s.leaseID))
		}
	}
	timeToLive := func(name string, n int) row {
		return read(name, func(s *server, _ int) {
			want(len(must(s.TimeToLive(s.ctx, s.leaseID, v3.WithAttachedKeys())).Keys), n)
		}).after(leaseWith(n))
	}
	list := func(s *server, _ int) { must(s.Leases(s.ctx)) }
	return group{name: z.group, rows: []row{
		read("list", list).after(leaseWith(1)),
		timeToLive("TimeToLive with one key", 1),
		timeToLive("TimeToLive with many keys", keys).sized("%s", keysOf(keys, size)),
		read("KeepAliveOnce", func(s *server, _ int) { must(s.KeepAliveOnce(s.ctx, s.leaseID)) }).after(leaseWith(1)),
		write("grant and revoke", func(s *server, _ int) { must(s.Revoke(s.ctx, s.grant(hour))) }).atOnce(16),
		once("revoke with many keys", func(s *server) { must(s.Revoke(s.ctx, s.leaseID)) }).
			after(leaseWith(keys)).sized("%s", keysOf(keys, size)),
		once("grant, put and expiry of many", func(s *server) {
			parallel(expiring, 64, func(i int) { s.put(key("/x/", i), "", v3.WithLease(s.grant(3))) })
			awaitEvents(s.watches[0], expiring)
		}).after(func(s *server) { s.watch(1, 1, sameKey("/x/"), prefix, v3.WithFilterPut()) }).
			sized("%d leases", expiring),
		read("list of many", list).
			after(func(s *server) { parallel(leases, 128, func(int) { s.grant(hour) }) }).sized("%d leases", leases),
		write("grant", func(s *server, _ int) { s.grant(hour) }).atOnce(16),
	}}
}
