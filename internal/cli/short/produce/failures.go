package produce

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/cli/tool"
)

// maxFailures is the number of lines that are explained before the rest of the input is given up. So many mean
// that the input or an option is wrong as a whole.
const maxFailures = 100

// failures reports the lines that were not stored. It is safe for concurrent use.
type failures struct {
	io tool.IO

	mu    sync.Mutex
	count int64 // guarded by mu
	// unexplained are the lines after the first maxFailures. They were on their way when the reading stopped, so
	// they are at most maxPending. Guarded by mu.
	unexplained []int64
}

func (f *failures) add(number int64, reason string) {
	f.mu.Lock()
	f.count++
	explains := f.count <= maxFailures
	if !explains {
		f.unexplained = append(f.unexplained, number)
	}
	f.mu.Unlock()
	if explains {
		f.io.Errorf("line %d: %s\n", number, tool.Printable(reason))
	}
}

func (f *failures) total() int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.count
}

// printUnexplained names the remaining lines, as in "101-230, 245".
func (f *failures) printUnexplained() {
	f.mu.Lock()
	numbers := sorting.Sorted(slices.Values(f.unexplained))
	f.mu.Unlock()
	var ranges []string
	for len(numbers) > 0 {
		length := 1
		for length < len(numbers) && numbers[length] == numbers[0]+int64(length) {
			length++
		}
		text := strconv.FormatInt(numbers[0], 10)
		if length > 1 {
			text += "-" + strconv.FormatInt(numbers[length-1], 10)
		}
		ranges = append(ranges, text)
		numbers = numbers[length:]
	}
	if len(ranges) > 0 {
		f.io.Errorf("These lines failed too: %s\n", strings.Join(ranges, ", "))
	}
}

// outline is what the explanation of a failure needs to know of a record.
type outline struct {
	size      int
	hasKey    bool
	timestamp time.Time // zero for the current time
}

func outlineOf(r client.ProducerRecord) outline {
	o := outline{size: len(r.Key) + len(r.Value), hasKey: r.Key != nil, timestamp: r.Timestamp}
	for _, h := range r.Headers {
		o.size += len(h.Key) + len(h.Value)
	}
	return o
}

// explain returns why the producer failed a record, with a hint if there is a remedy. franz-go keeps only the
// code of a broker's refusal and drops its text, so the cause is put together from the code and the record.
func (o outline) explain(err error) error {
	_, code := client.Code(err)
	switch {
	case errors.Is(err, client.ErrTimeout), errors.Is(err, client.ErrClosed):
		return fmt.Errorf("not acknowledged, though it may have been stored: %w", tool.ClientError(err))
	case errors.Is(err, kerr.InvalidRecord) && !o.hasKey:
		return tool.WithHint(fmt.Errorf("%s: it has no key, which a compacted topic requires", code), "-k gives a key to the records that have none, and -K reads one from each line.")
	case errors.Is(err, kerr.InvalidTimestamp) && !o.timestamp.IsZero():
		return tool.WithHint(fmt.Errorf("%s: its timestamp, %s, is too far from the broker's time", code, o.timestamp.UTC().Format(time.RFC3339)),
			"The topic's message.timestamp.before.max.ms and message.timestamp.after.max.ms set the range. --now gives the records the current time.")
	case errors.Is(err, kerr.InvalidTimestamp):
		return fmt.Errorf("%s: the clock of this machine is too far from the broker's", code)
	case errors.Is(err, client.ErrRecordTooLarge):
		return tool.WithHint(fmt.Errorf("%s: a record of %d bytes is too large", code, o.size),
			"A record must fit the topic's max.message.bytes after compression, which -X compression.type=zstd turns on for all records. "+
				"Before compression, it must fit the producer's max.request.size and buffer.memory.")
	}
	return tool.ClientError(err)
}
