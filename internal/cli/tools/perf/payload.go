package perf

import (
	"fmt"
	"math/bits"
	mathrand "math/rand/v2"
	"os"
	"path/filepath"
	"strconv"

	"barnabas/client"
	"barnabas/internal/base/java/javaregex"
	"barnabas/internal/base/textfile"
	"barnabas/internal/cli/argparse"
	"barnabas/internal/cli/tool"
)

// payloadMaker makes the records of a performance test, the same with the same
// seed.
type payloadMaker struct {
	random    *mathrand.Rand
	size      int
	parts     [][]byte // of a payload file; each record is one
	monotonic bool
	keyRange  int64
	keys      string // "none", "range", "random"
}

func payloadOf(parser *argparse.Tool, args *argparse.Args, o tool.IO) (*payloadMaker, error) {
	seed, _ := args.Int("--random-seed")
	m := &payloadMaker{random: mathrand.New(mathrand.NewPCG(uint64(seed), 0)), monotonic: args.Has("--payload-monotonic")}
	size, given := args.Int("--record-size")
	if given && size <= 0 {
		return nil, parser.Complain("--record-size should be greater than zero.")
	}
	m.size = int(size)
	m.keys, _ = args.Value("--key-distribution")
	m.keyRange, given = args.Int("--record-key-range")
	switch {
	case m.keys != "none" && !given:
		return nil, parser.Complain("--record-key-range is required when --key-distribution is '%s'.", m.keys)
	case m.keys == "none" && given:
		return nil, parser.Complain("--record-key-range requires --key-distribution to be 'range' or 'random'.")
	case given && m.keyRange <= 0:
		return nil, parser.Complain("--record-key-range should be greater than zero.")
	}
	file, given := args.Value("--payload-file")
	if !given {
		return m, nil
	}
	delimiter, _ := args.Value("--payload-delimiter")
	path, err := filepath.Abs(file)
	if err != nil {
		return nil, err
	}
	o.Printf("Reading payloads from: %s\n", path)
	m.parts, err = readPayloads(path, delimiter)
	if err != nil {
		return nil, err
	}
	o.Printf("Number of records read: %d\n", len(m.parts))
	return m, nil
}

// defaultPayloadDelimiter also takes CRLF, of which Apache Kafka's tool sends the CR.
const defaultPayloadDelimiter = `\r?\n`

// readPayloads splits a file at a Java regular expression. A file that begins with a
// byte-order mark is converted to UTF-8; any other is taken byte for byte.
func readPayloads(path, delimiter string) ([][]byte, error) {
	re, err := javaregex.Compile(delimiter)
	if err != nil {
		return nil, fmt.Errorf("--payload-delimiter: %w", err)
	}
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	data, err = textfile.Convert(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	parts, err := re.Split(string(data))
	if err != nil {
		return nil, fmt.Errorf("--payload-delimiter: %w", err)
	}
	var payloads [][]byte
	for i, part := range parts {
		if i > 0 || part != "" { // Java's Scanner skips a delimiter at the start
			payloads = append(payloads, []byte(part))
		}
	}
	if payloads == nil {
		return nil, fmt.Errorf("%s has no payloads", path)
	}
	return payloads, nil
}

// record makes the record of a number.
func (m *payloadMaker) record(topic string, number int64) client.ProducerRecord {
	r := client.ProducerRecord{Topic: topic}
	switch m.keys {
	case "range":
		r.Key = strconv.AppendInt(nil, number%m.keyRange, 10)
	case "random":
		r.Key = strconv.AppendInt(nil, m.random.Int64N(m.keyRange), 10)
	}
	switch {
	case m.monotonic:
		r.Value = strconv.AppendInt(nil, number, 10)
	case m.parts != nil:
		r.Value = m.parts[m.random.IntN(len(m.parts))]
	default:
		r.Value = letters(m.random, m.size)
	}
	return r
}

// letters are random capital letters, as Apache's tests send them.
func letters(random *mathrand.Rand, size int) []byte {
	b := make([]byte, size)
	var fraction, letter uint64
	for i := range b {
		if i%8 == 0 { // eight letters use 38 of the 64 bits
			fraction = random.Uint64()
		}
		letter, fraction = bits.Mul64(fraction, 26)
		b[i] = 'A' + byte(letter)
	}
	return b
}
