// What a row and a group are.

package main

import "fmt"

// A row is one operation that the sweep repeats and times. A row must not need another row, because --only and the
// later rounds omit rows.
type row struct {
	name     string                 // It contains no drawn size.
	sizes    string                 // The drawn sizes, if they are not those of the group.
	op       func(s *server, i int) // The i-th operation. It panics if the response is wrong.
	prepare  func(s *server)        // It is not timed.
	inFlight int                    // 0 means one.
	count    int                    // A fixed number of operations. With 0, the CPU budget decides.
	isWrite  bool                   // The time includes the checkpoint that follows.
}

func read(name string, op func(*server, int)) row  { return row{name: name, op: op} }
func write(name string, op func(*server, int)) row { return row{name: name, op: op, isWrite: true} }

// once is a write that cannot be repeated on the same server.
func once(name string, op func(*server)) row {
	return write(name, func(s *server, _ int) { op(s) }).times(1)
}

func (r row) atOnce(n int) row                { r.inFlight = n; return r }
func (r row) times(n int) row                 { r.count = n; return r }
func (r row) after(prepare func(*server)) row { r.prepare = prepare; return r }

func (r row) sized(format string, arguments ...any) row {
	r.sizes = fmt.Sprintf(format, arguments...)
	return r
}

// The rows of a group share their servers. Each round starts fresh servers.
type group struct {
	name    string // It contains no drawn size.
	sizes   string
	rows    []row
	setup   func(s *server)
	tls     string   // The kind of key for mutual TLS: "ecdsa", "rsa", or "" for no TLS.
	flags   []string // $KEYS stands for the directory of KIND.key and KIND.pub.
	members int      // 0 means one.
}

func (g group) nameOf(r row) string { return g.name + ": " + r.name }
