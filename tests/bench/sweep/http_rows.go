// Rows for the JSON gateway, for gzip, and for the calls of monitoring.

package main

import (
	"bufio"
	"encoding/base64"
	"fmt"
	"strings"

	v3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding/gzip"
)

func toBase64(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }

// prefixFields returns the JSON fields that select a prefix.
func prefixFields(p string) string {
	return fmt.Sprintf(`"key":%q,"range_end":%q`, toBase64(p), toBase64(v3.GetPrefixRangeEnd(p)))
}

func jsonRangeRow(name, p string) row {
	body := "{" + prefixFields(p) + "}"
	return read(name, func(s *server, _ int) { s.fetch("POST", s.httpURL+"/v3/kv/range", body) })
}

func jsonPutRow(name string, size int) row {
	body := fmt.Sprintf(`{"key":%q,"value":%q}`, toBase64("p"), toBase64(value(size, 0)))
	return write(name, func(s *server, _ int) { s.fetch("POST", s.httpURL+"/v3/kv/put", body) }).sized("%d B", size)
}

func jsonWatchRow(name, p string, events int) row {
	return read(name, func(s *server, _ int) {
		body := s.open("POST", s.httpURL+"/v3/watch", `{"create_request":{"start_revision":2,`+prefixFields(p)+`}}`)
		defer body.Close()
		for lines, seen := bufio.NewReader(body), 0; seen < events; {
			seen += strings.Count(must(lines.ReadString('\n')), `"kv"`)
		}
	})
}

func pathRow(path string, header ...string) row {
	name := strings.Join(append([]string{path}, header...), " ")
	return read(name, func(s *server, _ int) { s.fetch("GET", s.httpURL+path, "", header...) })
}

func httpGroup(z sizes) group {
	smallKeys, small := z.near(10_000, "small keys"), z.near(100, "small")
	largeKeys, large := z.near(500, "large keys"), z.near(12_000, "large")
	zipped := z.near(100_000, "100 KB")
	ofSmall := func(r row) row { return r.sized("%s", keysOf(smallKeys, small)) }
	ofLarge := func(r row) row { return r.sized("%s", keysOf(largeKeys, large)) }
	withGzip := func(s *server) { s.connectSecond("", grpc.WithDefaultCallOptions(grpc.UseCompressor(gzip.Name))) }
	setup := func(s *server) {
		s.fill("/s/", smallKeys, small)
		s.fill("/l/", largeKeys, large)
	}
	return group{name: z.group, setup: setup, rows: []row{
		jsonRangeRow("JSON get", key("/s/", 0)).sized("%d B", small),
		ofSmall(jsonRangeRow("JSON list of small values", "/s/")),
		ofLarge(jsonRangeRow("JSON list of large values", "/l/")),
		ofSmall(jsonWatchRow("JSON watch of small values", "/s/", smallKeys)),
		ofLarge(jsonWatchRow("JSON watch of large values", "/l/", largeKeys)),
		jsonPutRow("JSON put near 100 B", small),
		jsonPutRow("JSON put near 12 KB", large),
		jsonPutRow("JSON put near 1 MB", z.near(1_000_000, "1 MB")),
		connectRow,
		read("gzip get", func(s *server, _ int) { must(s.second.Get(s.ctx, key("/s/", 0))) }).
			after(withGzip).sized("%d B", small),
		ofLarge(read("gzip list of large values", func(s *server, _ int) { must(s.second.Get(s.ctx, "/l/", prefix)) }).
			after(withGzip)),
		write("gzip put near 100 KB", func(s *server, i int) { must(s.second.Put(s.ctx, "z", value(zipped, i))) }).
			after(withGzip).sized("%d B", zipped),
		pathRow("/metrics"),
		pathRow("/metrics", "Accept-Encoding", "gzip"),
		pathRow("/health"),
		pathRow("/readyz"),
		pathRow("/livez"),
		pathRow("/version"),
		read("MemberList", func(s *server, _ int) { must(s.MemberList(s.ctx)) }),
		read("AlarmList", func(s *server, _ int) { must(s.AlarmList(s.ctx)) }),
	}}
}
