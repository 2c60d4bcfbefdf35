// The sweep times every kind of call on two servers, by the server's CPU, and prints the rows worst first.
// `./dev bench sweep` builds and runs it. It has the libraries of the module in tests/bench/etcd:
//
//	go -C tests/bench/etcd build -o "$PWD/build/sweep/sweep" "$PWD"/tests/bench/sweep/*.go
//	build/sweep/sweep --help
//
// To add a row, edit a file NAME_rows.go. groups.go lists the groups.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
)

const (
	statusFailed      = 1
	statusUsage       = 2
	statusInterrupted = 130
)

func exit(status int, err error) {
	fmt.Fprintln(os.Stderr, "sweep:", err)
	os.Exit(status)
}

// interruptible returns a context that a signal cancels. The cancellation kills every process of the sweep.
func interruptible() (context.Context, context.CancelFunc) {
	// Without a handler, a closed output would kill the sweep before it removes its files.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	return signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
}

// run measures the groups in a temporary directory. After a signal, it returns the rows that it has measured.
func run(ctx context.Context, cancel func(), o options, groups []group) (results []*result, err error) {
	for _, dir := range []string{filepath.Dir(o.json), o.perf} {
		if err := os.MkdirAll(filepath.Clean(dir), 0o755); err != nil {
			return nil, err
		}
	}
	temporary, err := filepath.Abs(os.TempDir())
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp(temporary, "sweep-")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	w := &sweep{options: o, ctx: ctx, cancel: cancel, dir: dir}
	for _, g := range groups {
		w.rowsTotal += len(g.rows)
	}
	w.say("%s; %d rows", o.title(), w.rowsTotal)
	err = attempt(func() {
		writeCertificate(dir, "ecdsa")
		writeCertificate(dir, "rsa")
		for _, g := range groups {
			results = append(results, w.measureGroup(g)...)
		}
	})
	return results, err
}

func main() {
	o, err := parseOptions(os.Args[1:])
	if err != nil {
		exit(statusUsage, err)
	}
	groups := selected(allGroups(o.sizes), o.only)
	if o.against == floor {
		groups = selected(groups, floorRows)
	}
	if len(groups) == 0 {
		exit(statusUsage, fmt.Errorf("--only=%s matches no row; --list names the rows", o.only))
	}
	if o.isList {
		printList(o, groups)
		return
	}
	if err := o.findPrograms(); err != nil {
		exit(statusUsage, err)
	}
	ctx, cancel := interruptible()
	defer cancel()
	results, err := run(ctx, cancel, o, groups)
	isInterrupted := ctx.Err() != nil
	r := newReport(o, results, isInterrupted)
	if len(results) > 0 {
		r.print()
		if o.json != "" {
			err = errors.Join(err, r.save(o.json))
		}
	}
	switch {
	case err != nil:
		exit(statusFailed, err)
	case isInterrupted:
		exit(statusInterrupted, errors.New("interrupted"))
	case r.Summary.Failed > 0:
		os.Exit(statusFailed)
	}
}
