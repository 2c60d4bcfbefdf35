// Rows whose CPU is the sum of all members of a cluster.

package main

import "time"

// useLeader sends the client's calls to the leader, so that neither server forwards them.
func (s *server) useLeader() {
	leader := must(s.Status(s.ctx, s.grpcURL)).Leader
	for _, m := range must(s.MemberList(s.ctx)).Members {
		if m.ID == leader {
			s.SetEndpoints(m.ClientURLs...)
		}
	}
}

func clusterGroup(z sizes, members int) group {
	put := func(name, p string, size int) row {
		return write(name, func(s *server, i int) { s.put(key(p, i), value(size, i)) }).sized("%d B", size)
	}
	return group{name: z.group, members: members, setup: (*server).useLeader, rows: []row{
		read("10 idle seconds", func(*server, int) { time.Sleep(10 * time.Second) }).times(1),
		getRow("get, alone", "none", 0),
		write("put, alone", func(s *server, i int) { s.put(key("/a/", i), "v") }),
		put("put near 100 KB", "/b/", z.near(100_000, "100 KB")).atOnce(8),
		put("put near 1 MB", "/c/", z.near(1_000_000, "1 MB")),
		once("first start", func(s *server) {
			s.stop("SIGKILL")
			ask("erase")
			s.start()
		}),
	}}
}
