// The command line.

package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
)

const usage = `usage: sweep OURS ETCD [OPTION...]
       sweep OURS FORMER --against=NAME [OPTION...]
       sweep OURS FLOOR_SERVER --against=floor [OPTION...]
       sweep --list [--only=REGEX] [--seed=S]

Times every kind of call on two servers, and prints the rows worst first. A ratio above 1 favors OURS.
CPU is the server's, with the checkpoint that follows a write. On a busy machine, trust only the CPU and the syncs.
The servers keep their files in TMPDIR. The exit status is 1 if a row fails, and does not depend on a ratio.

  --only=REGEX         run the rows whose "GROUP: ROW" matches. The sizes in brackets are not matched
  --list               print the names of the rows, and run nothing
  --against=NAME       the second program is another MetaStore. Mark the rows that got worse beyond their noise
  --against=floor      the second program is tests/bench/floor_server, which does the least work that a call needs.
                       It knows only some rows with large values. All get their rounds, and none is marked
  --seed=S             draw the sizes from this seed (random)
  --factor=F           draw nothing, and multiply each nominal size by F, from 0.7 to 1.4
  --rounds=N           rounds for a row that is below twice etcd, or looks worse than FORMER (5). The median counts
  --cpu=SECONDS        one server repeats a row until it has used this much CPU (0.2). The other does as many calls
  --memory-limit=SIZE  pass this flag to each MetaStore, so also to FORMER
  --flags='FLAG...'    pass these flags to OURS alone
  --perf=DIRECTORY     record a profile of the members of OURS in each row's first round. That costs them some CPU
  --json=PATH          also write the table, with every round, as JSON
  --etcdutl=PATH       etcd's offline tool (beside ETCD)
`

const floor = "floor"

// The rows that floor_server can serve.
var floorRows = regexp.MustCompile(`^large keys: (list|list, old revision|pages|RangeStream|sort by value|` +
	`compare values of all)$|^values near .*: (page|put with ignore_value)$|^http: gzip put`)

type options struct {
	programs    []string // Ours, and then the other server.
	etcdutl     string
	against     string // Empty if the other server is etcd.
	only        *regexp.Regexp
	isList      bool
	sizes       sizes
	rounds      int
	cpuSeconds  float64
	memoryLimit string
	flags       string
	perf, json  string
}

func parseOptions(arguments []string) (o options, err error) {
	set := flag.NewFlagSet("sweep", flag.ContinueOnError)
	set.SetOutput(io.Discard)
	only := set.String("only", "", "")
	set.BoolVar(&o.isList, "list", false, "")
	set.StringVar(&o.against, "against", "", "")
	set.Uint64Var(&o.sizes.seed, "seed", rand.Uint64N(1e6), "")
	set.Float64Var(&o.sizes.factor, "factor", 0, "")
	set.IntVar(&o.rounds, "rounds", 5, "")
	set.Float64Var(&o.cpuSeconds, "cpu", 0.2, "")
	set.StringVar(&o.memoryLimit, "memory-limit", "", "")
	set.StringVar(&o.flags, "flags", "", "")
	set.StringVar(&o.perf, "perf", "", "")
	set.StringVar(&o.json, "json", "", "")
	set.StringVar(&o.etcdutl, "etcdutl", "", "")
	// Parse stops at each program, and options may follow it.
	for err = set.Parse(arguments); err == nil && set.NArg() > 0; err = set.Parse(set.Args()[1:]) {
		o.programs = append(o.programs, set.Arg(0))
	}
	switch {
	case errors.Is(err, flag.ErrHelp):
		fmt.Print(usage)
		os.Exit(0)
	case err != nil:
		return o, fmt.Errorf("%w; see --help", err)
	case len(o.programs) > 2 || len(o.programs) < 2 && !o.isList:
		return o, fmt.Errorf("it needs two programs, not %q; see --help", o.programs)
	case o.rounds < 1:
		return o, errors.New("--rounds must be at least 1")
	case !(o.cpuSeconds > 0):
		return o, errors.New("--cpu must be above 0")
	case o.sizes.factor != 0 && !(o.sizes.factor >= factorMin && o.sizes.factor <= factorMax):
		return o, fmt.Errorf("--factor must be from %v to %v", factorMin, factorMax)
	}
	if o.only, err = regexp.Compile(*only); err != nil {
		return o, fmt.Errorf("--only: %w", err)
	}
	return o, nil
}

// findPrograms makes the paths of the programs absolute, because they run in the sweep's directory.
func (o *options) findPrograms() (err error) {
	for i, name := range o.programs {
		if o.programs[i], err = findProgram(name); err != nil {
			return err
		}
	}
	if o.against == "" {
		o.etcdutl, err = findProgram(cmp.Or(o.etcdutl, filepath.Join(filepath.Dir(o.programs[1]), "etcdutl")))
		if err != nil {
			return fmt.Errorf("%w; give --etcdutl=PATH, or --against=NAME if both programs are MetaStore", err)
		}
	}
	if o.perf != "" {
		_, err = findProgram("perf")
	}
	return err
}

func findProgram(name string) (string, error) {
	path, err := exec.LookPath(name)
	if err != nil {
		return "", err
	}
	return filepath.Abs(path)
}

func (o options) otherName() string { return cmp.Or(o.against, "etcd") }

// title has the settings that a reader needs to repeat the run.
func (o options) title() string {
	text := fmt.Sprintf("Sweep against %s with %v", o.otherName(), o.sizes)
	if o.memoryLimit != "" {
		text += " --memory-limit=" + o.memoryLimit
	}
	if o.flags != "" {
		text += fmt.Sprintf(" --flags='%s'", o.flags)
	}
	return text
}
