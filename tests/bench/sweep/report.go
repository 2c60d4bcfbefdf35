// The table, its summary and its JSON form.

package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"
)

type report struct {
	Title         string    `json:"title"`
	At            time.Time `json:"at"`
	Seed          uint64    `json:"seed"`
	Factor        float64   `json:"factor,omitzero"`
	Against       string    `json:"against,omitzero"`
	MemoryLimit   string    `json:"memory_limit,omitzero"`
	IsInterrupted bool      `json:"interrupted,omitzero"`
	Summary       summary   `json:"summary"`
	Rows          []line    `json:"rows"`
}

type summary struct {
	Rows        int     `json:"rows"`
	Twice       int     `json:"twice"`
	Worse       int     `json:"worse"`
	NearFloor   int     `json:"near_floor,omitzero"`
	Failed      int     `json:"failed"`
	MedianRatio float64 `json:"median_ratio"`
}

// A line of a failed row has no medians, and the ratio 0.
type line struct {
	Name        string  `json:"name"`
	Sizes       string  `json:"sizes"`
	Ratio       float64 `json:"ratio"`
	Ours        cost    `json:"ours,omitzero"`
	Other       cost    `json:"other,omitzero"`
	OurRounds   []cost  `json:"our_rounds,omitzero"`
	OtherRounds []cost  `json:"other_rounds,omitzero"`
	Verdict     string  `json:"verdict,omitzero"`
	Failure     string  `json:"failure,omitzero"`
}

func newReport(o options, results []*result, isInterrupted bool) report {
	all := report{Title: o.title(), At: time.Now().UTC().Truncate(time.Second), Seed: o.sizes.seed,
		Factor: o.sizes.factor, Against: o.against, MemoryLimit: o.memoryLimit, IsInterrupted: isInterrupted}
	var ratios []float64
	for _, r := range results {
		l := line{Name: r.name(), Sizes: r.sizes(), OurRounds: r.costs[ours], OtherRounds: r.costs[other]}
		if r.failure != nil {
			l.Failure = oneLine(r.failure)
			all.Summary.Failed++
		} else {
			l.Ratio, l.Ours, l.Other = r.ratio(), r.medianCost(ours), r.medianCost(other)
			ratios = append(ratios, l.Ratio)
			if l.Ratio >= targetRatio {
				all.Summary.Twice++
			}
			if o.against == floor {
				if l.Ratio*nearFloor >= 1 {
					all.Summary.NearFloor++
				}
			} else if o.against != "" && r.verdict() != "" {
				l.Verdict = r.verdict()
				all.Summary.Worse++
			}
		}
		all.Rows = append(all.Rows, l)
	}
	slices.SortStableFunc(all.Rows, func(a, b line) int { return cmp.Compare(a.Ratio, b.Ratio) })
	all.Summary.Rows, all.Summary.MedianRatio = len(results), median(ratios)
	return all
}

func oneLine(err error) string { return strings.Join(strings.Fields(err.Error()), " ") }

func label(name, sizes string) string {
	if sizes == "" {
		return name
	}
	return fmt.Sprintf("%s [%s]", name, sizes)
}

func (l line) String() string {
	if l.Failure != "" {
		return fmt.Sprintf(" FAILED %s: %s", label(l.Name, l.Sizes), l.Failure)
	}
	a, b := l.Ours, l.Other
	return strings.TrimRight(fmt.Sprintf("%7.2f %10.1f %10.1f %7.2f %10.1f %10.1f %6.2f %6.2f %6d %6d  %s  %s",
		l.Ratio, a.CPU, b.CPU, b.Wall/a.Wall, a.Wall, b.Wall, a.Syncs, b.Syncs, a.Count, len(l.OurRounds),
		label(l.Name, l.Sizes), l.Verdict), " ")
}

func (all report) print() {
	name, s := "etcd", all.Summary
	outcome := fmt.Sprintf("%d of %d rows reach twice etcd", s.Twice, s.Rows)
	if all.Against == floor {
		name = floor
		outcome = fmt.Sprintf("%d of %d rows are within a third of the floor", s.NearFloor, s.Rows)
	} else if all.Against != "" {
		name = "former"
		outcome = fmt.Sprintf("%d of %d rows are worse than with %s", s.Worse, s.Rows, all.Against)
	}
	fmt.Printf("%s. A ratio is %s / ours.\n", all.Title, name)
	fmt.Printf("%29s %29s %13s\n", "CPU in µs for one operation", "wall time in µs", "log syncs")
	fmt.Printf("  ratio       ours %10[1]s   ratio       ours %10[1]s   ours %6[1]s  count rounds  row\n", name)
	for _, l := range all.Rows {
		fmt.Println(l)
	}
	fmt.Printf("%s, and %d failed. The median ratio of CPU is %.2f.\n", outcome, s.Failed, s.MedianRatio)
}

func (all report) save(path string) error {
	text, err := json.MarshalIndent(all, "", " ")
	if err != nil {
		return err
	}
	return os.WriteFile(path, append(text, '\n'), 0o644)
}

func printList(o options, groups []group) {
	fmt.Println(o.title())
	for _, g := range groups {
		for _, r := range g.rows {
			fmt.Println(label(g.nameOf(r), g.sizesOf(r)))
		}
	}
}
