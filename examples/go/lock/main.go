// lock COMMAND... runs the command while it holds the lock "job".
package main

import (
	"log"
	"os"
	"os/exec"

	"go.etcd.io/etcd/client/v3/concurrency"

	"metastore/examples/store"
)

func main() {
	if len(os.Args) < 2 {
		log.Fatal("usage: lock COMMAND...")
	}
	session := store.Session(store.Connect())
	store.Check(concurrency.NewMutex(session, "job").Lock(session.Ctx()))
	// The job is killed if the lease is lost.
	job := exec.CommandContext(session.Ctx(), os.Args[1], os.Args[2:]...)
	job.Stdin, job.Stdout, job.Stderr = os.Stdin, os.Stdout, os.Stderr
	err := job.Run()
	store.Check(session.Close())
	store.Check(err)
}
