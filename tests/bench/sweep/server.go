// One side of the comparison, as its client sees it.

package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"path/filepath"
	"time"

	v3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

const startTimeout = 2 * time.Minute

type server struct {
	*v3.Client
	ctx                          context.Context
	grpcURL, httpURL, metricsURL string // Those of the last member. The floor has no metricsURL.
	tls                          *tls.Config
	http                         *http.Client

	// What a setup or a preparation leaves for a row.
	second      *v3.Client
	oldRevision int64
	leaseID     v3.LeaseID
	watches     []v3.WatchChan
	sessions    chan *concurrency.Session
	tokens      []string
	handshake   *tls.Config
}

func newServer(g group, grpcURL, httpURL, metricsURL, keyDir string) *server {
	s := &server{ctx: context.Background(), grpcURL: grpcURL, httpURL: httpURL, metricsURL: metricsURL}
	if g.tls != "" {
		stem := filepath.Join(keyDir, g.tls)
		pair := must(tls.LoadX509KeyPair(stem+".pem", stem+".key"))
		s.tls = &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: x509.NewCertPool()}
		s.tls.RootCAs.AddCert(pair.Leaf)
	}
	s.http = &http.Client{Transport: &http.Transport{TLSClientConfig: s.tls.Clone(), MaxIdleConnsPerHost: 64,
		DisableCompression: true}}
	return s
}

// start returns when the members serve. Its calls are a part of the rows that time a start.
func (s *server) start() {
	ask("start")
	for deadline := time.Now().Add(startTimeout); s.metricsURL != ""; time.Sleep(10 * time.Millisecond) {
		err := attempt(func() { s.fetch("GET", s.metricsURL+"/readyz", "") })
		if err == nil {
			break
		}
		if time.Now().After(deadline) {
			panic(fmt.Sprintf("not ready after %v: %v", startTimeout, err))
		}
	}
	s.Client = s.connect("")
	must(s.Get(s.ctx, "none"))
}

func (s *server) stop(signal string) {
	for _, client := range []*v3.Client{s.Client, s.second} {
		if client != nil {
			client.Close()
		}
	}
	s.Client, s.second = nil, nil
	s.http.CloseIdleConnections()
	ask("stop", signal)
}
