// Runs the rounds of a group on both servers.

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
)

// The indexes of the two servers.
const ours, other = 0, 1

type sweep struct {
	options
	ctx                 context.Context
	cancel              func()
	dir                 string
	rowsDone, rowsTotal int
}

// say shows progress. If the reader of the output has exited, the sweep stops.
func (w *sweep) say(format string, arguments ...any) {
	if _, err := fmt.Fprintf(os.Stderr, format+"\n", arguments...); err != nil {
		w.cancel()
	}
}

// measureGroup runs each row once, and then repeats the doubtful rows. Each round has fresh servers, because some rows
// cannot be repeated, such as a first login.
func (w *sweep) measureGroup(g group) []*result {
	results := each(len(g.rows), func(i int) *result { return &result{group: g, row: g.rows[i]} })
	w.runRound(g, results, 1)
	doubtful := slices.DeleteFunc(slices.Clone(results), func(r *result) bool { return !r.isDoubtful(w.against) })
	for round := 2; round <= w.rounds; round++ {
		doubtful = slices.DeleteFunc(doubtful, func(r *result) bool { return r.failure != nil })
		w.runRound(g, doubtful, round)
	}
	return slices.DeleteFunc(results, func(r *result) bool { return r.failure == nil && r.rounds() == 0 })
}

// runRound starts new servers after a failed row, so that the failure does not spread to the next rows.
func (w *sweep) runRound(g group, pending []*result, round int) {
	for len(pending) > 0 && w.ctx.Err() == nil {
		w.say("%s: round %d, starting the servers for %d of %d rows", g.name, round, len(pending), len(g.rows))
		pending = w.runUntilFailure(g, pending, round)
	}
}

// runUntilFailure returns the rows that it has not run.
func (w *sweep) runUntilFailure(g group, pending []*result, round int) []*result {
	servers := [2]*server{w.newServer(ours), w.newServer(other)}
	defer parallel(2, 2, func(side int) { servers[side].remove() })
	var errs [2]error
	parallel(2, 2, func(side int) {
		s := servers[side]
		errs[side] = s.attempt(func() {
			s.configure(g)
			s.start()
			if g.setup != nil {
				g.setup(s)
			}
			s.settle()
		})
	})
	if err := errors.Join(errs[:]...); err != nil {
		for _, r := range pending {
			w.record(r, round, [2]cost{}, err)
		}
		return nil
	}
	for i, r := range pending {
		costs, err := w.measureRow(servers, r, round)
		w.record(r, round, costs, err)
		if err != nil {
			return pending[i+1:]
		}
	}
	return nil
}

// measureRow loads one server until it has used the CPU budget. The second server then gets as many operations, while
// the first one waits for its checkpoint. etcd is always first. Two builds of MetaStore take turns.
func (w *sweep) measureRow(servers [2]*server, r *result, round int) (costs [2]cost, err error) {
	first, second := other, ours
	if w.against != "" && round%2 == 0 {
		first, second = ours, other
	}
	var errs [2]error
	measure := func(side int, b budget, onLoadDone func(int)) {
		profile := ""
		if w.perf != "" && side == ours && round == 1 {
			profile = filepath.Join(w.perf, regexp.MustCompile(`\W+`).ReplaceAllString(r.name(), "-")+".perf")
		}
		s := servers[side]
		errs[side] = s.attempt(func() { costs[side] = s.measure(r.row, b, profile, onLoadDone) })
	}
	counts := make(chan int, 1)
	var firstDone sync.WaitGroup
	firstDone.Go(func() {
		defer close(counts)
		measure(first, budget{1_000_000, w.cpuSeconds}, func(count int) { counts <- count })
	})
	if count, ok := <-counts; ok {
		measure(second, budget{count, 5 * w.cpuSeconds}, func(int) {})
	}
	firstDone.Wait()
	return costs, errors.Join(errs[:]...)
}

// record adds a round to a result, unless a signal has interrupted the round.
func (w *sweep) record(r *result, round int, costs [2]cost, err error) {
	if w.ctx.Err() != nil {
		return
	}
	if round == 1 {
		w.rowsDone++
	}
	progress := fmt.Sprintf("[%d/%d]", w.rowsDone, w.rowsTotal)
	if err != nil {
		r.failure = err
		w.say("%9s FAILED %s: %s", progress, r.name(), oneLine(err))
		return
	}
	for side, c := range costs {
		r.costs[side] = append(r.costs[side], c)
	}
	w.say("%9s %7.2f %10.1f µs %10.1f µs  %s", progress, costs[other].CPU/costs[ours].CPU, costs[ours].CPU,
		costs[other].CPU, label(r.name(), r.sizes()))
}
