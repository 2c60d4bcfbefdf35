// A row panics at an error or a wrong response, which keeps the rows short. attempt turns the panic into an error.

package main

import (
	"fmt"
	"sync"
	"sync/atomic"
)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func want[T comparable](got, expected T) {
	if got != expected {
		panic(fmt.Sprintf("got %v, expected %v", got, expected))
	}
}

func attempt(action func()) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("%v", cause)
		}
	}()
	action()
	return nil
}

// parallel calls action with 0 to n-1 from several goroutines. It stops at the first panic, and passes it on.
func parallel(n, goroutines int, action func(i int)) {
	var next atomic.Int64
	var failure atomic.Pointer[error]
	var all sync.WaitGroup
	for range max(goroutines, 1) {
		all.Go(func() {
			err := attempt(func() {
				for i := int(next.Add(1)) - 1; i < n && failure.Load() == nil; i = int(next.Add(1)) - 1 {
					action(i)
				}
			})
			if err != nil {
				failure.CompareAndSwap(nil, &err)
			}
		})
	}
	all.Wait()
	if err := failure.Load(); err != nil {
		panic(*err)
	}
}
