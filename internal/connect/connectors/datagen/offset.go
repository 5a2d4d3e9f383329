package datagen

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"barnabas/connect"
)

// The names in source partitions, offsets and headers. The Java connector has all but the last.
const (
	taskID           = "task.id"
	taskGeneration   = "task.generation"
	currentIteration = "current.iteration"
	randomSeed       = "random.seed"
	// iterationPositions is stored only if an iteration does not advance once for each record, as
	// in an array or a union.
	iterationPositions = "iteration.positions"
)

// progress is the state of a task between two records.
type progress struct {
	// generation counts the earlier runs of the task that have stored an offset.
	generation int64
	count      int64
	seed       int64
	// positions is the slice of the generator.
	positions []int64
}

// offset returns the state from which the next run starts.
func (p *progress) offset() connect.Position {
	offset := connect.Position{taskGeneration: p.generation + 1, currentIteration: p.count, randomSeed: p.seed}
	if slices.ContainsFunc(p.positions, func(position int64) bool { return position != p.count }) {
		texts := make([]string, len(p.positions))
		for i, position := range p.positions {
			texts[i] = strconv.FormatInt(position, 10)
		}
		offset[iterationPositions] = strings.Join(texts, ",")
	}
	return offset
}

// restore reads an offset. Without positions for this schema, each iteration continues at the count.
func (p *progress) restore(offset connect.Position) error {
	for _, field := range []struct {
		name  string
		value *int64
	}{{name: taskGeneration, value: &p.generation}, {name: currentIteration, value: &p.count}, {name: randomSeed, value: &p.seed}} {
		n, whole := offset[field.name].(int64)
		if !whole || (n < 0 && field.name != randomSeed) {
			return invalidOffset(field.name)
		}
		*field.value = n
	}
	stored, _ := offset[iterationPositions].(string)
	texts := strings.Split(stored, ",")
	for i := range p.positions {
		p.positions[i] = p.count
		if stored != "" && len(texts) == len(p.positions) {
			position, err := strconv.ParseUint(texts[i], 10, 63)
			if err != nil {
				return invalidOffset(iterationPositions)
			}
			p.positions[i] = int64(position)
		}
	}
	return nil
}

func invalidOffset(name string) error {
	return fmt.Errorf("the stored offset has no valid %s: stop the connector, and change or reset its offsets", name)
}
