// Rows that open a connection with mutual TLS.

package main

import (
	"crypto/tls"
	"io"
	"strings"
)

var connectRow = read("connect and get", func(s *server, _ int) {
	client := s.connect("")
	defer client.Close()
	must(client.Get(s.ctx, "none"))
})

func handshakeRow(name string, adjust func(*tls.Config)) row {
	return read(name, func(s *server, _ int) {
		connection := must(tls.Dial("tcp", strings.TrimPrefix(s.httpURL, "https://"), s.handshake))
		defer connection.Close()
		must(io.WriteString(connection, "GET /version HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n\r\n"))
		must(io.ReadAll(connection))
	}).after(func(s *server) {
		s.handshake = s.tls.Clone()
		adjust(s.handshake)
	})
}

func handshakeGroup(name, keyKind string) group {
	return group{name: name, tls: keyKind, rows: []row{
		handshakeRow("handshake", func(*tls.Config) {}),
		handshakeRow("handshake, X25519", func(c *tls.Config) { c.CurvePreferences = []tls.CurveID{tls.X25519} }),
		// MetaStore takes the curve that openssl.cnf prefers, so the client does not offer the slow P-384.
		handshakeRow("handshake 1.2", func(c *tls.Config) {
			c.MaxVersion, c.CurvePreferences = tls.VersionTLS12, []tls.CurveID{tls.X25519, tls.CurveP256}
		}),
		handshakeRow("handshake with a session cache", func(c *tls.Config) {
			c.ClientSessionCache = tls.NewLRUClientSessionCache(1)
		}),
		connectRow,
	}}
}
