// The sizes of values and the counts of keys. A seed draws them, so that no code is tuned to one size.

package main

import (
	"fmt"
	"hash/fnv"
	"math"
	"math/rand/v2"
)

// With the largest factor, a value of nominally 1 MB still fits into etcd's request limit of 1.5 MiB.
const factorMin, factorMax = 0.7, 1.4

type sizes struct {
	seed   uint64
	factor float64 // If not 0, it replaces every drawn factor.
	group  string
}

// of returns the sizes of one group.
func (z sizes) of(group string) sizes {
	z.group = group
	return z
}

// near draws a number near a nominal one. The number depends only on the seed, the group and the label, so neither
// --only nor a new row changes it.
func (z sizes) near(nominal int, label string) int {
	factor := z.factor
	if factor == 0 {
		hash := fnv.New64a()
		fmt.Fprint(hash, z.group, ": ", label)
		factor = factorMin * math.Pow(factorMax/factorMin, rand.New(rand.NewPCG(z.seed, hash.Sum64())).Float64())
	}
	return int(math.Round(float64(nominal) * factor))
}

func keysOf(n, size int) string { return fmt.Sprintf("%d keys of %d B", n, size) }
