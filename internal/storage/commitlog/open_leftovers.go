package commitlog

import (
	"errors"
	"math"
	"strings"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
)

// planCleanUp finishes or undoes what an earlier process had begun: files that wait
// for removal go; output of a cleaning that did not finish goes; finished output
// (".swap") takes the place of the segments that it was made of.
//
// A ".swap" file at or above the first ".cleaned" one belongs to a split that did
// not finish, and goes as well.
func (pl *planner) planCleanUp() error {
	firstCleaned := kafka.Offset(math.MaxInt64)
	var cleaned, swaps []string
	for _, name := range pl.sortedNames() {
		switch {
		case strings.HasSuffix(name, deletedSuffix) && !strings.HasSuffix(name, raftDeletedSuffix):
			pl.discard(name)
		case strings.HasSuffix(name, cleanedSuffix):
			cleaned = append(cleaned, name)
			if base, _, ok := parseName(name); ok {
				firstCleaned = min(firstCleaned, base)
			}
		case strings.HasSuffix(name, swapSuffix):
			swaps = append(swaps, name)
		}
	}
	for _, name := range swaps {
		if base, _, ok := parseName(name); ok && base >= firstCleaned {
			pl.discard(name)
		} else {
			pl.swaps = append(pl.swaps, strings.TrimSuffix(name, swapSuffix))
		}
	}
	for _, name := range cleaned {
		pl.discard(name)
	}
	return pl.planSwaps()
}

// planSwaps discards the segments between the first and the end of the last
// ".swap" log, and lists the ".swap" files under their final names.
func (pl *planner) planSwaps() error {
	if len(pl.swaps) == 0 {
		return nil
	}
	from, upTo := kafka.Offset(math.MaxInt64), kafka.Offset(math.MinInt64)
	for _, name := range pl.swaps {
		base, suffix, _ := parseName(name)
		if suffix != logSuffix {
			continue
		}
		end, err := pl.endOfFile(name+swapSuffix, base)
		if err != nil {
			return err
		}
		from, upTo = min(from, base), max(upTo, end)
	}
	for _, name := range pl.sortedNames() {
		if base, _, ok := parseName(name); ok && !strings.HasSuffix(name, swapSuffix) && !strings.HasSuffix(name, CutSuffix) && base >= from && base < upTo {
			pl.discard(name)
		}
	}
	for _, name := range pl.swaps {
		delete(pl.names, name+swapSuffix)
		pl.names[name] = true
	}
	return nil
}

// endOfFile is the offset behind the last batch of a log file.
func (pl *planner) endOfFile(name string, base kafka.Offset) (end kafka.Offset, err error) {
	f, err := pl.o.Env.FS.Open(joinPath(pl.o.Dir, name), vfs.Read)
	if err != nil {
		return base, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	size, err := f.Size()
	if err != nil {
		return base, err
	}
	sc := scanner{f: f, size: size, env: pl.o.Env}
	defer sc.close()
	for end = base; sc.next(); {
		end = sc.header.NextOffset()
	}
	return end, sc.err
}
