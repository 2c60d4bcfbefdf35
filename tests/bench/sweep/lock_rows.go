// Rows for locks and elections, by the client's recipes and by the server's services.

package main

import (
	"fmt"
	"slices"

	"go.etcd.io/etcd/client/v3/concurrency"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
)

// A lockTurn acquires the named lock and releases it.
type lockTurn func(s *server, session *concurrency.Session, name string)

func mutexTurn(s *server, session *concurrency.Session, name string) {
	mutex := concurrency.NewMutex(session, name)
	check(mutex.Lock(s.ctx))
	check(mutex.Unlock(s.ctx))
}

func electionTurn(s *server, session *concurrency.Session, name string) {
	election := concurrency.NewElection(session, name)
	check(election.Campaign(s.ctx, "v"))
	check(election.Resign(s.ctx))
}

func lockServiceTurn(s *server, session *concurrency.Session, name string) {
	service := v3lockpb.NewLockClient(s.ActiveConnection())
	held := must(service.Lock(s.ctx, &v3lockpb.LockRequest{Name: []byte(name), Lease: int64(session.Lease())}))
	must(service.Unlock(s.ctx, &v3lockpb.UnlockRequest{Key: held.Key}))
}

func electionServiceTurn(s *server, session *concurrency.Session, name string) {
	service := v3electionpb.NewElectionClient(s.ActiveConnection())
	request := &v3electionpb.CampaignRequest{Name: []byte(name), Lease: int64(session.Lease())}
	won := must(service.Campaign(s.ctx, request))
	must(service.Resign(s.ctx, &v3electionpb.ResignRequest{Leader: won.Leader}))
}

func lockRows(kind string, turn lockTurn) (rows []row) {
	for _, waiters := range []int{1, 10, 500} {
		rows = append(rows, write(fmt.Sprintf("%s, %d waiters", kind, waiters), func(s *server, _ int) {
			session := <-s.sessions
			turn(s, session, fmt.Sprintf("/%s%d", kind, waiters))
			s.sessions <- session
		}).atOnce(waiters).times(min(100*waiters, 1000)).after(func(s *server) {
			s.sessions = make(chan *concurrency.Session, waiters)
			parallel(waiters, 32, func(int) {
				s.sessions <- must(concurrency.NewSession(s.Client, concurrency.WithTTL(3600)))
			})
		}))
	}
	return rows
}

func lockGroup(name string) group {
	return group{name: name, rows: slices.Concat(
		lockRows("Mutex", mutexTurn),
		lockRows("Election", electionTurn),
		lockRows("Lock service", lockServiceTurn),
		lockRows("Election service", electionServiceTurn),
	)}
}
