// Rows that work on the whole store: hashes, backups, restores, compactions and restarts.

package main

import (
	"io"
	"os"
	"regexp"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	v3 "go.etcd.io/etcd/client/v3"
)

func (s *server) backUp(to io.Writer) {
	snapshot := must(s.SnapshotWithVersion(s.ctx)).Snapshot
	defer snapshot.Close()
	must(io.Copy(to, snapshot))
}

func (s *server) saveBackup() {
	file := must(os.Create(s.path("backup.db")))
	defer file.Close()
	s.backUp(file)
}

func (s *server) compact() { must(s.Compact(s.ctx, s.revision(), v3.WithCompactPhysical())) }

func (s *server) restart(signal os.Signal) {
	s.stop(signal)
	s.start()
}

var restoreFlag = regexp.MustCompile("^--(name|data-dir|initial-cluster|initial-advertise-peer-urls)=")

func (s *server) restoreAndStart() {
	s.stop(os.Kill)
	check(os.RemoveAll(s.path(memberName(0))))
	arguments := []string{"snapshot", "restore", s.path("backup.db")}
	for _, flag := range s.memberFlags[0] {
		if restoreFlag.MatchString(flag) {
			arguments = append(arguments, flag)
		}
	}
	s.tool(arguments...)
	s.start()
}

func storeGroup(z sizes, nominalKeys, nominalSize int) group {
	n, size := z.near(nominalKeys, "keys"), z.near(nominalSize, "size")
	fill, saveBackup := func(s *server) { s.fill("/k/", n, size) }, (*server).saveBackup
	return group{name: z.group, sizes: keysOf(n, size), setup: fill, rows: []row{
		read("Status", func(s *server, _ int) { must(s.Status(s.ctx, s.grpcURL)) }),
		read("HashKV", func(s *server, _ int) { must(s.HashKV(s.ctx, s.grpcURL, 0)) }),
		read("Hash", func(s *server, _ int) {
			must(pb.NewMaintenanceClient(s.ActiveConnection()).Hash(s.ctx, &pb.HashRequest{}))
		}),
		read("Snapshot", func(s *server, _ int) { s.backUp(io.Discard) }),
		read("snapshot status", func(s *server, _ int) { s.tool("snapshot", "status", s.path("backup.db")) }).
			after(saveBackup),
		read("snapshot restore", func(s *server, _ int) {
			s.tool("snapshot", "restore", s.path("backup.db"), "--data-dir", s.path("restored"))
			check(os.RemoveAll(s.path("restored")))
		}).after(saveBackup),
		write("Defragment", func(s *server, _ int) { must(s.Defragment(s.ctx, s.grpcURL)) }),
		// MetaStore erases compacted records later, when the flight recorder releases them. These two rows omit that.
		write("write all again, and a physical Compact", func(s *server, _ int) {
			fill(s)
			s.compact()
		}),
		write("put and a physical Compact", func(s *server, _ int) {
			s.put("x", "")
			s.compact()
		}),
		once("stop and start", func(s *server) { s.restart(os.Interrupt) }),
		once("kill and start", func(s *server) { s.restart(os.Kill) }),
		once("restore and start", (*server).restoreAndStart).after(saveBackup),
	}}
}
