// Keys, values, and the order in which rows visit them.

package main

import (
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"sync"

	v3 "go.etcd.io/etcd/client/v3"
)

// randomText is 4 MiB of text that gzip shortens by a quarter.
var randomText = sync.OnceValue(func() string {
	bytes := make([]byte, 3<<20)
	must(rand.NewChaCha8([32]byte{}).Read(bytes))
	return base64.StdEncoding.EncodeToString(bytes)
})

func key(p string, i int) string { return fmt.Sprintf("%s%08d", p, i) }
func value(size, i int) string   { return randomText()[i*7919%(2<<20):][:size] }

// freshKey scatters up to a million distinct keys. The modulus is a prime.
func freshKey(p string, i int) string { return key(p, i*7919%1_000_003) }

func each[T any](n int, item func(i int) T) []T {
	all := make([]T, n)
	for i := range all {
		all[i] = item(i)
	}
	return all
}

// Strides as shares of the count of keys. They differ, so that no row visits keys in the order of an earlier row.
const (
	fillStride        = 0.6180
	getStride         = 0.4142
	loneGetStride     = 0.7321
	prevKVStride      = 0.2361
	ignoreValueStride = 0.3166
)

// scattered returns an order that visits each number below n once in n steps. Its stride is coprime to n.
func scattered(n int, share float64) func(i int) int {
	stride := int(share * float64(n))
	for gcd(stride, n) != 1 {
		stride++
	}
	return func(i int) int { return i * stride % n }
}

func gcd(a, b int) int {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}

// fill writes n keys in scattered order, in transactions of up to 100.
func (s *server) fill(p string, n, size int, options ...v3.OpOption) {
	batch, order := min(n, 100, max(600_000/(size+len(p)), 1)), scattered(n, fillStride)
	parallel((n+batch-1)/batch, 4, func(b int) {
		s.txn(each(min(batch, n-b*batch), func(i int) v3.Op {
			i = order(b*batch + i)
			return v3.OpPut(key(p, i), value(size, i), options...)
		})...)
	})
}
