// Rows that work on the whole store: hashes, backups, restores, compactions and restarts.

package main

import (
	"io"
	"os"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	v3 "go.etcd.io/etcd/client/v3"
)

// The client and the offline tools share their working directory.
const backup = "backup.db"

func (s *server) backUp(to io.Writer) {
	snapshot := must(s.SnapshotWithVersion(s.ctx)).Snapshot
	defer snapshot.Close()
	must(io.Copy(to, snapshot))
}

func (s *server) saveBackup() {
	file := must(os.Create(backup))
	defer file.Close()
	s.backUp(file)
}

func (s *server) compact() { must(s.Compact(s.ctx, s.revision(), v3.WithCompactPhysical())) }

func (s *server) restart(signal string) {
	s.stop(signal)
	s.start()
}

func (s *server) restoreAndStart() {
	s.stop("SIGKILL")
	ask("erase")
	ask("restore", backup)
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
		read("snapshot status", func(*server, int) { ask("tool", "snapshot", "status", backup) }).after(saveBackup),
		read("snapshot restore", func(*server, int) {
			ask("tool", "snapshot", "restore", backup, "--data-dir", "restored")
			check(os.RemoveAll("restored"))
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
		once("stop and start", func(s *server) { s.restart("SIGINT") }),
		once("kill and start", func(s *server) { s.restart("SIGKILL") }),
		once("restore and start", (*server).restoreAndStart).after(saveBackup),
	}}
}
