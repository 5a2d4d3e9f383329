package main

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"time"
)

// workload is an application's name in both programs, and its input.
type workload struct {
	name    string
	store   string
	records int // beside one for each key
	// write writes the next n records, and returns how many of them the application counts.
	write func(in *input, n int) int
	// appends is true if every output record counts, and false if only the last of a key does.
	appends bool
	// live is true if the records are sent to a running application, to measure its latency.
	// write then only fills the table.
	live bool
}

var workloads = []workload{
	{name: "wordcount", store: "counts", records: 3_000_000, write: writeLines},
	{name: "windows", store: "sums", records: 2_500_000, write: writeAmounts},
	{name: "join", store: "customers", records: 3_000_000, write: joinOf(textCustomer, textOrder), appends: true},
	{name: "join-json", store: "customers", records: 2_000_000, write: joinOf(jsonCustomer, jsonOrder), appends: true},
	{name: "lookup-latency", records: 600, write: writeRows, appends: true, live: true},
}

const (
	wordsPerLine = 10
	windowSize   = time.Minute
	windowGrace  = 10 * time.Second
	// windowCount is the number of windows that the input spans.
	windowCount = 5
)

// appendKey appends the name of the key of a rank. Names are not in the order of their ranks,
// so frequent keys are spread over the store.
func appendKey(dst []byte, rank int) []byte {
	return strconv.AppendUint(append(dst, 'k'), uint64(uint32(rank)*2654435761), 36)
}

// nextRank returns the key of the next record. New keys appear at even distances. The other
// records follow Zipf's law: among the keys so far, a rank's probability is proportional to its
// inverse.
func (in *input) nextRank() (rank int, isNew bool) {
	in.written++
	if in.seen < in.keys && in.seen*in.size < in.written*in.keys {
		in.seen++
		return in.seen - 1, true
	}
	return min(int(math.Pow(float64(in.seen+1), in.random.Float64())), in.seen) - 1, false
}

func writeLines(in *input, n int) int {
	for left := n; left > 0; left -= wordsPerLine {
		var line []byte
		for range min(left, wordsPerLine) {
			start := len(line)
			rank, _ := in.nextRank()
			line = appendKey(line, rank)
			in.expected[hash(line[start:])]++
			line = append(line, ' ')
		}
		in.send(inputTopic, nil, line[:len(line)-1], in.start)
	}
	return n
}

// writeAmounts writes records that are out of order by up to half the grace period.
func writeAmounts(in *input, n int) int {
	for range n {
		rank, _ := in.nextRank()
		key := appendKey(nil, rank)
		amount := in.random.Uint64N(1000)
		at := in.start.Add(windowCount*windowSize/time.Duration(in.size)*time.Duration(in.written) + time.Duration(in.random.Int64N(int64(windowGrace/2))))
		in.send(inputTopic, key, binary.BigEndian.AppendUint64(nil, amount), at)
		in.expected[hash(binary.BigEndian.AppendUint64(key, uint64(at.Truncate(windowSize).UnixMilli())))] += amount
	}
	return n
}

// joinOf returns an input in which new keys, and a tenth of the other records, update the table.
// Timestamps are distinct, so the result does not depend on the order of fetches.
func joinOf(customer func(rank, version int) []byte, order func(id, rank, version int) (value, joined []byte)) func(*input, int) int {
	return func(in *input, n int) (orders int) {
		for left := n; left > 0; left-- {
			i := in.written
			rank, isNew := in.nextRank()
			key := appendKey(nil, rank)
			at := in.start.Add(time.Duration(i) * time.Millisecond)
			if isNew || left%10 == 0 {
				in.versions[rank]++
				in.send(tableTopic, key, customer(rank, in.versions[rank]), at)
				continue
			}
			value, joined := order(i, rank, in.versions[rank])
			in.send(inputTopic, key, value, at)
			in.expected[hash(key)] += hash(joined)
			orders++
		}
		return orders
	}
}

// textCustomer returns words from a small vocabulary, which compress about as well as prose.
func textCustomer(rank, version int) []byte {
	words := rand.NewPCG(uint64(rank), uint64(version))
	value := make([]byte, 0, *valueBytes+16)
	for len(value) < *valueBytes {
		value = append(appendKey(value, int(words.Uint64()%256)), ' ')
	}
	return value[:*valueBytes]
}

func textOrder(id, rank, version int) (value, joined []byte) {
	value = fmt.Appendf(nil, "order %d of item %d for %d cents", id, id%9973, id%49999)
	return value, append(append(value[:len(value):len(value)], '|'), textCustomer(rank, version)...)
}

func jsonCustomer(rank, version int) []byte {
	return fmt.Appendf(nil, `{"name":"Customer %d","email":"customer%[1]d@example.com","region":"region-%d","tier":%d}`, rank, rank%50, version)
}

func jsonOrder(id, rank, version int) (value, joined []byte) {
	value = fmt.Appendf(nil, `{"id":%d,"item":"item-%d","amount":%d}`, id, id%9973, id%49999)
	return value, fmt.Appendf(nil, `%s,"name":"Customer %d","region":"region-%d","tier":%d}`, value[:len(value)-1], rank, rank%50, version)
}
