// Times one row on one server.

package main

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Both servers have written their checkpoint after this time.
const settleTime = 1300 * time.Millisecond

// A cost is that of one operation, in one round.
type cost struct {
	CPU   float64 `json:"cpu_us"`
	Wall  float64 `json:"wall_us"`
	Syncs float64 `json:"syncs"`
	Count int     `json:"count"` // How many operations were timed.
}

// A budget ends a row that has no fixed count.
type budget struct {
	count      int
	cpuSeconds float64
}

// settle waits for the work that the setup has left, and then measures the CPU of an idle second.
func (s *server) settle() {
	s.sleep(2 * settleTime)
	before := s.cpu()
	s.sleep(time.Second)
	s.idleCPU = min(s.cpu()-before, 0.005)
}

// measure calls onLoadDone as soon as the last operation has returned. Then it waits for the checkpoint of a write.
func (s *server) measure(r row, b budget, profile string, onLoadDone func(count int)) cost {
	if r.prepare != nil {
		r.prepare(s)
		s.sleep(settleTime)
	}
	if profile != "" {
		defer s.startProfile(profile)()
	}
	syncs, cpu, start := s.syncs(), s.cpu(), time.Now()
	count, most := 0, cmp.Or(r.count, b.count)
	for count < most {
		batch := min(cmp.Or(r.count, max(count/2, 4*r.inFlight, 1)), most-count)
		parallel(batch, r.inFlight, func(i int) { r.op(s, count+i) })
		count += batch
		// A row that mostly waits would take too long to use its CPU.
		if s.cpu()-cpu >= b.cpuSeconds || time.Since(start).Seconds() >= 20*b.cpuSeconds {
			break
		}
	}
	wall := time.Since(start).Seconds()
	onLoadDone(count)
	if r.isWrite {
		s.sleep(settleTime)
		cpu += s.idleCPU * settleTime.Seconds()
	}
	n := float64(count)
	return cost{CPU: max((s.cpu()-cpu)*1e6, 1) / n, Wall: wall * 1e6 / n,
		Syncs: max(s.syncs()-syncs, 0) / n, Count: count}
}

var syncsMetric = regexp.MustCompile(`\netcd_disk_wal_fsync_duration_seconds_count (\S+)`)

// syncs returns how often the last member has synced its log.
func (s *server) syncs() float64 {
	if s.isFloor {
		return 0
	}
	found := syncsMetric.FindSubmatch(s.fetch("GET", s.metricsURL+"/metrics", ""))
	if found == nil {
		panic("the metrics have no count of syncs")
	}
	return must(strconv.ParseFloat(string(found[1]), 64))
}

// startProfile attaches perf to the members, and returns the function that stops it.
func (s *server) startProfile(path string) (stop func()) {
	pids := each(len(s.members), func(i int) string { return strconv.Itoa(s.members[i].Process.Pid) })
	perf := s.command("perf", "record", "-qg", "-F2000", "-o", path, "-p", strings.Join(pids, ","))
	var said bytes.Buffer
	perf.Dir, perf.Stderr = "", &said
	check(perf.Start())
	time.Sleep(time.Second)
	return func() {
		// perf exits by itself if the row has restarted the members, and otherwise by the signal.
		_ = perf.Process.Signal(os.Interrupt)
		if perf.Wait() != nil && perf.ProcessState.ExitCode() > 0 {
			panic(fmt.Sprintf("perf: %v: %s", perf.ProcessState, said.String()))
		}
	}
}
