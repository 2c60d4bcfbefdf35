// The client of the sweep has its rows, their setups and their load. tests/bench/sweep.py starts the servers, drives one
// client for each, and measures. The client has the libraries of the module in tests/bench/etcd.
//
//	client SEED FACTOR                                              prints the groups as JSON
//	client SEED FACTOR GROUP GRPC_URL HTTP_URL METRICS_URL KEY_DIR  takes the steps of one group
//
// Each line of the standard input is a step. The client responds with ["done", SECONDS] or ["failed", CAUSE]. Before
// that, the step may make requests, such as ["stop", "SIGKILL"]. The next line of the input says that one is fulfilled.
//
// To add a row, edit a file NAME_rows.go. groups.go lists the groups.
package main

import (
	"cmp"
	"encoding/json"
	"io"
	"os"
	"slices"
	"strconv"
	"time"
)

var input, output = json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)

type step struct {
	Kind         string // "setup", "prepare" or "load".
	Row          string
	First, Count int // The operations of a load.
}

// ask has the sweep act on the members or their files. sweep_side.py has the requests.
func ask(words ...string) {
	check(output.Encode(words))
	check(input.Decode(new(step)))
}

func printGroups(groups []group) {
	type fields = map[string]any
	check(output.Encode(each(len(groups), func(i int) fields {
		g := groups[i]
		rows := each(len(g.rows), func(i int) fields {
			r := g.rows[i]
			return fields{"name": g.nameOf(r), "sizes": cmp.Or(r.sizes, g.sizes), "in_flight": r.inFlight,
				"count": r.count, "is_write": r.isWrite, "has_preparation": r.prepare != nil}
		})
		return fields{"name": g.name, "tls": g.tls, "flags": append([]string{}, g.flags...),
			"members": max(g.members, 1), "rows": rows}
	})))
}

func (s *server) take(g group, next step) {
	if next.Kind == "setup" {
		s.start()
		if g.setup != nil {
			g.setup(s)
		}
		return
	}
	r := g.rows[slices.IndexFunc(g.rows, func(r row) bool { return g.nameOf(r) == next.Row })]
	if next.Kind == "prepare" {
		r.prepare(s)
	} else {
		parallel(next.Count, r.inFlight, func(i int) { r.op(s, next.First+i) })
	}
}

func main() {
	words := os.Args[1:]
	groups := allGroups(sizes{seed: must(strconv.ParseUint(words[0], 10, 64)),
		factor: must(strconv.ParseFloat(words[1], 64))})
	if len(words) == 2 {
		printGroups(groups)
		return
	}
	g := groups[slices.IndexFunc(groups, func(g group) bool { return g.name == words[2] })]
	s := newServer(g, words[3], words[4], words[5], words[6])
	for {
		var next step
		err := input.Decode(&next)
		if err == io.EOF {
			return
		}
		check(err)
		start := time.Now()
		if err := attempt(func() { s.take(g, next) }); err != nil {
			check(output.Encode([]any{"failed", err.Error()}))
		} else {
			check(output.Encode([]any{"done", time.Since(start).Seconds()}))
		}
	}
}
