// The processes of a server, and their CPU.

package main

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"

	"golang.org/x/sys/unix"
)

type member struct {
	*exec.Cmd
	isStopping atomic.Bool
	exited     chan struct{}
}

// command makes a process that cannot outlive the server or the sweep. It runs in the directory of the certificates.
func (s *server) command(program string, arguments ...string) *exec.Cmd {
	c := exec.CommandContext(s.ctx, program, arguments...)
	c.Dir = s.sweepDir
	c.Env = slices.DeleteFunc(c.Environ(), func(variable string) bool { return strings.HasPrefix(variable, "ETCD_") })
	// With its own process group, the process does not get a Ctrl-C, which would look like a failed row.
	c.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	return c
}

// startMember starts a process. If the process exits by itself, the server is canceled with the end of the log.
func (s *server) startMember(flags []string, logPath string) {
	log := must(os.Create(logPath))
	defer log.Close()
	m := &member{Cmd: s.command(s.program, flags...), exited: make(chan struct{})}
	m.Stderr = log
	check(m.Start())
	s.members = append(s.members, m)
	go func() {
		defer close(m.exited)
		err := m.Wait()
		if !m.isStopping.Load() {
			said, _ := os.ReadFile(logPath)
			s.cancel(fmt.Errorf("a member has exited (%v): %s", err, tail(said)))
		}
	}()
}

func (s *server) stopMember(m *member, signal os.Signal) {
	m.isStopping.Store(true)
	// The signal fails only if the process has exited already.
	_ = m.Process.Signal(signal)
	<-m.exited
	s.addCPU(m.ProcessState)
}

// tool runs an offline command of MetaStore or of etcdutl. Its CPU counts as the server's.
func (s *server) tool(arguments ...string) {
	c := s.command(s.toolProgram, arguments...)
	if said, err := c.CombinedOutput(); err != nil {
		panic(fmt.Sprintf("%v: %s", err, tail(said)))
	}
	s.addCPU(c.ProcessState)
}

func tail(text []byte) []byte { return text[max(len(text)-400, 0):] }

func (s *server) addCPU(exited *os.ProcessState) {
	s.exitedCPU += (exited.UserTime() + exited.SystemTime()).Seconds()
}

// cpu returns seconds. It reads the members' CPU clocks, which have nanoseconds and include threads that have exited.
func (s *server) cpu() float64 {
	sum := s.exitedCPU
	for _, m := range s.members {
		// This is the id that clock_getcpuclockid returns.
		clock := int32(^m.Process.Pid<<3 | 2)
		var now unix.Timespec
		check(unix.ClockGettime(clock, &now))
		sum += float64(now.Nano()) / 1e9
	}
	return sum
}
