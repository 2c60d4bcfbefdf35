// One side of the comparison: its members, their flags and their files.

package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	v3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

// A setup or a row that takes longer has hung.
const stepTimeout = 10 * time.Minute

const startTimeout = 2 * time.Minute

type server struct {
	*v3.Client
	ctx    context.Context // Its cancellation kills the processes and cancels the calls.
	cancel context.CancelCauseFunc

	name, program, toolProgram   string
	isFloor                      bool // It has no pages.
	sweepDir, dir                string
	extraFlags                   []string
	memberFlags                  [][]string
	ports                        ports
	grpcURL, httpURL, metricsURL string // Those of the last member.
	tls                          *tls.Config
	http                         *http.Client

	members   []*member
	exitedCPU float64 // The CPU seconds of processes that have exited.
	idleCPU   float64 // The CPU seconds of an idle second.

	rowState
}

// rowState is what a setup or a preparation leaves for a row.
type rowState struct {
	second      *v3.Client
	oldRevision int64
	leaseID     v3.LeaseID
	watches     []v3.WatchChan
	sessions    chan *concurrency.Session
	tokens      []string
	handshake   *tls.Config
}

func (w *sweep) newServer(side int) *server {
	s := &server{name: "ours", program: w.programs[side], toolProgram: w.programs[side], sweepDir: w.dir,
		dir: filepath.Join(w.dir, fmt.Sprint("server", side))}
	s.ctx, s.cancel = context.WithCancelCause(w.ctx)
	if side == ours {
		s.extraFlags = strings.Fields(w.flags)
	} else {
		s.name = w.otherName()
	}
	if side == other && w.against == floor {
		s.isFloor, s.extraFlags = true, []string{"--reads-values"}
	} else if side == other && w.against == "" {
		s.toolProgram = w.etcdutl
	} else if w.memoryLimit != "" {
		s.extraFlags = append(s.extraFlags, "--memory-limit="+w.memoryLimit)
	}
	return s
}

// attempt runs a step with a timeout. If a member has exited or the step has hung, the error says so.
func (s *server) attempt(step func()) error {
	timeout := time.AfterFunc(stepTimeout, func() { s.cancel(fmt.Errorf("no result after %v", stepTimeout)) })
	defer timeout.Stop()
	err := attempt(step)
	if err == nil {
		return nil
	}
	// A call can fail just before the member's exit is noticed.
	select {
	case <-s.ctx.Done():
		err = context.Cause(s.ctx)
	case <-time.After(100 * time.Millisecond):
	}
	return fmt.Errorf("%s: %w", s.name, err)
}

func (s *server) sleep(duration time.Duration) {
	select {
	case <-s.ctx.Done():
		panic(context.Cause(s.ctx))
	case <-time.After(duration):
	}
}

// configure chooses the ports and the flags of the members.
func (s *server) configure(g group) {
	shared, scheme := slices.Concat([]string{"--log-level=error"}, g.flags, s.extraFlags), "http://"
	if g.tls != "" {
		scheme, s.tls = "https://", clientTLS(s.sweepDir, g.tls)
		shared = append(shared, "--cert-file="+g.tls+".pem", "--key-file="+g.tls+".key",
			"--trusted-ca-file="+g.tls+".pem", "--client-cert-auth")
	}
	peerURLs := each(max(g.members, 1), func(int) string { return "http://" + s.ports.reserve() })
	cluster := each(len(peerURLs), func(i int) string { return memberName(i) + "=" + peerURLs[i] })
	for i, peerURL := range peerURLs {
		s.grpcURL, s.metricsURL = scheme+s.ports.reserve(), "http://"+s.ports.reserve()
		s.httpURL = s.grpcURL
		flags := []string{"--name=" + memberName(i), "--data-dir=" + s.path(memberName(i)),
			"--listen-client-urls=" + s.grpcURL, "--advertise-client-urls=" + s.grpcURL,
			"--listen-peer-urls=" + peerURL, "--initial-advertise-peer-urls=" + peerURL,
			"--listen-metrics-urls=" + s.metricsURL, "--initial-cluster=" + strings.Join(cluster, ",")}
		if g.tls != "" {
			// With TLS, a separate port for HTTP doubles etcd's rate.
			s.httpURL = scheme + s.ports.reserve()
			flags = append(flags, "--listen-client-http-urls="+s.httpURL)
		}
		s.memberFlags = append(s.memberFlags, append(flags, shared...))
	}
	s.http = &http.Client{Transport: &http.Transport{TLSClientConfig: s.tls.Clone(), MaxIdleConnsPerHost: 64,
		DisableCompression: true}}
}

func memberName(i int) string             { return fmt.Sprint("m", i) }
func (s *server) path(name string) string { return filepath.Join(s.dir, name) }

// start returns when the members serve.
func (s *server) start() {
	check(os.MkdirAll(s.dir, 0o700))
	for i, flags := range s.memberFlags {
		s.startMember(flags, s.path(memberName(i)+".log"))
	}
	for deadline := time.Now().Add(startTimeout); !s.isFloor; {
		err := attempt(func() { s.fetch("GET", s.metricsURL+"/readyz", "") })
		if err == nil {
			break
		}
		if time.Now().After(deadline) {
			panic(fmt.Sprintf("not ready after %v: %v", startTimeout, err))
		}
		s.sleep(10 * time.Millisecond)
	}
	s.Client = s.connect("")
	must(s.Get(s.ctx, "none"))
}

func (s *server) stop(signal os.Signal) {
	for _, client := range []*v3.Client{s.Client, s.second} {
		if client != nil {
			client.Close()
		}
	}
	if s.http != nil {
		s.http.CloseIdleConnections()
	}
	for _, m := range s.members {
		s.stopMember(m, signal)
	}
	s.Client, s.second, s.members = nil, nil, nil
}

func (s *server) remove() {
	s.cancel(nil)
	s.stop(os.Kill)
	s.ports.release()
	check(os.RemoveAll(s.dir))
}
