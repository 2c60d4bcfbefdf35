// The rounds of one row, and what follows from them.

package main

import "slices"

// Our CPU should be at most half of etcd's.
const targetRatio = 2

// Or at most this many times the floor's.
const nearFloor = 4.0 / 3

// These two limits are those of tests/bench/noise.py.
const smallestLoss, lostPairsMin = 1.05, 0.9

type result struct {
	group   group
	row     row
	costs   [2][]cost // For each server, the cost in each round.
	failure error
}

func (r *result) name() string  { return r.group.nameOf(r.row) }
func (r *result) sizes() string { return r.group.sizesOf(r.row) }
func (r *result) rounds() int   { return len(r.costs[ours]) }

func median(values []float64) float64 {
	if len(values) == 0 {
		return 0
	}
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

// medianCost takes the median of each figure separately.
func (r *result) medianCost(side int) cost {
	of := func(figure func(cost) float64) float64 {
		return median(each(r.rounds(), func(i int) float64 { return figure(r.costs[side][i]) }))
	}
	return cost{
		CPU:   of(func(c cost) float64 { return c.CPU }),
		Wall:  of(func(c cost) float64 { return c.Wall }),
		Syncs: of(func(c cost) float64 { return c.Syncs }),
		Count: int(of(func(c cost) float64 { return float64(c.Count) })),
	}
}

// ratio is the other server's CPU divided by ours.
func (r *result) ratio() float64 { return r.medianCost(other).CPU / r.medianCost(ours).CPU }

func (r *result) looksWorse() bool { return r.ratio() < 1/smallestLoss }

// isDoubtful says whether the row needs more rounds.
func (r *result) isDoubtful(against string) bool {
	switch {
	case r.rounds() == 0:
		return false
	case against == floor:
		return true
	case against != "":
		return r.looksWorse()
	default:
		return r.ratio() < targetRatio
	}
}

// verdict is empty unless our median is worse, and nearly all our rounds are worse than all of the other server's.
func (r *result) verdict() string {
	lost := 0
	for _, a := range r.costs[ours] {
		for _, b := range r.costs[other] {
			if a.CPU > b.CPU {
				lost++
			}
		}
	}
	switch {
	case !r.looksWorse() || float64(lost) < lostPairsMin*float64(r.rounds()*r.rounds()):
		return ""
	case r.rounds() == 1:
		return "WORSE in its only round"
	default:
		return "WORSE"
	}
}
