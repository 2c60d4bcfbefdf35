// The calls that many rows share, by gRPC and by HTTP.

package main

import (
	"io"
	"net/http"
	"strings"

	v3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
)

const password = "password"

var prefix = v3.WithPrefix()

// connect makes a client. With an empty user, the client does not log in.
func (s *server) connect(user string, options ...grpc.DialOption) *v3.Client {
	config := v3.Config{Context: s.ctx, Endpoints: []string{s.grpcURL}, TLS: s.tls, Logger: zap.NewNop(),
		DialOptions: options}
	if user != "" {
		config.Username, config.Password = user, password
	}
	return must(v3.New(config))
}

// connectSecond replaces the second client.
func (s *server) connectSecond(user string, options ...grpc.DialOption) {
	if s.second != nil {
		s.second.Close()
	}
	s.second = s.connect(user, options...)
}

func (s *server) get(k string, options ...v3.OpOption) *v3.GetResponse {
	return must(s.Get(s.ctx, k, options...))
}

func (s *server) put(k, v string, options ...v3.OpOption) { must(s.Put(s.ctx, k, v, options...)) }
func (s *server) txn(ops ...v3.Op)                        { must(s.Txn(s.ctx).Then(ops...).Commit()) }
func (s *server) revision() int64                         { return s.get("none").Header.Revision }

// compare expects that all comparisons hold.
func (s *server) compare(all ...v3.Cmp) { want(must(s.Txn(s.ctx).If(all...).Commit()).Succeeded, true) }

// getRow is a row that repeats one range, and expects this many keys.
func getRow(name, k string, keys int, options ...v3.OpOption) row {
	return read(name, func(s *server, _ int) { want(len(s.get(k, options...).Kvs), keys) })
}

// open sends an HTTP request, and returns the body of its response. A header is a name and a value.
func (s *server) open(method, url, body string, header ...string) io.ReadCloser {
	request := must(http.NewRequestWithContext(s.ctx, method, url, strings.NewReader(body)))
	if header != nil {
		request.Header.Set(header[0], header[1])
	}
	response := must(s.http.Do(request))
	if response.StatusCode != http.StatusOK {
		defer response.Body.Close()
		panic(response.Status + ": " + string(must(io.ReadAll(response.Body))))
	}
	return response.Body
}

func (s *server) fetch(method, url, body string, header ...string) []byte {
	response := s.open(method, url, body, header...)
	defer response.Close()
	return must(io.ReadAll(response))
}
