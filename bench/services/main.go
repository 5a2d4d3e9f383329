// Command services measures the schema registry and the REST proxy: their rates beside a peer in
// the same run, and their start time and idle memory beside those of the server.
//
// The proxy's peer is package client, which writes the same records to the same broker in the same
// pattern: each of a few workers sends 100 and waits for them. The registry's peer is a bare
// net/http handler in a process of its own that returns the same bytes.
package main

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"barnabas/test/kit"
)

const batchRecords = 100

var (
	rounds  = flag.Int("rounds", 5, "measurements of each figure; the table shows medians")
	span    = flag.Duration("span", 3*time.Second, "length of one measurement of a rate")
	workers = flag.Int("workers", 4, "concurrent requests")
	binary  = flag.String("binary", "", "the Barnabas to run (default: built from the tree)")
	rights  = flag.Bool("rights", false, "measure what Kafka's logins and ACLs cost the registry, and nothing else")
	bare    = flag.String("bare", "", "internal: be the bare handler on this address, for the broker in the first argument")
)

const (
	schema   = `{"schema":"{\"type\":\"record\",\"name\":\"Order\",\"fields\":[{\"name\":\"id\",\"type\":\"long\"},{\"name\":\"item\",\"type\":\"string\"}]}"}`
	jsonType = "application/vnd.kafka.json.v2+json"
)

func main() {
	flag.Parse()
	var err error
	if *bare != "" {
		err = serveBare(*bare, flag.Arg(0))
	} else {
		err = run()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "services:", err)
		os.Exit(1)
	}
}

func run() (err error) {
	dir, err := os.MkdirTemp("", "barnabas-services-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	if *binary == "" {
		built, err := kit.BuildBarnabas(dir)
		if err != nil {
			return err
		}
		*binary = built.Binary
	}
	if *rights {
		return measureRights(dir)
	}
	p, err := startPlatform(dir)
	defer p.Stop()
	if err != nil {
		return err
	}
	fmt.Println("\n| Workload | Barnabas | Peer | Ratio |\n|---|---|---|---|")
	if err := compareProducing(p); err != nil {
		return err
	}
	if _, err := request(p.registry+"/subjects/orders/versions", "application/json", []byte(schema)); err != nil {
		return err
	}
	get := func(url string) func() (worker, error) {
		return callers(url+"/schemas/ids/1", "", nil, func(body []byte) bool { return string(body) == schema })
	}
	return compare("Schema by id, requests/s; bare net/http", 1, get(p.registry), get(p.bare))
}

// request sends a POST if there is a body and a GET otherwise, and returns the body of a 200.
func request(url, contentType string, body []byte) ([]byte, error) {
	var r *http.Response
	var err error
	if body == nil {
		r, err = http.Get(url)
	} else {
		r, err = http.Post(url, contentType, bytes.NewReader(body))
	}
	if err != nil {
		return nil, err
	}
	response := bytes.NewBuffer(make([]byte, 0, max(r.ContentLength, 0)+bytes.MinRead))
	_, err = response.ReadFrom(r.Body)
	err = errors.Join(err, r.Body.Close())
	if err == nil && r.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s %s", url, r.Status, response)
	}
	return response.Bytes(), err
}

func compareProducing(p *platform) (err error) {
	records, body := workload()
	producer, err := newProducer(p.broker)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, producer.Close()) }()
	direct := func() (worker, error) { return function(func() error { return sendAll(producer, records) }), nil }
	via := func(url string) func() (worker, error) {
		return callers(url+"/topics/orders", jsonType, body, func(response []byte) bool {
			return bytes.Count(response, []byte(`"error_code":null`)) == batchRecords
		})
	}
	if err := compare("Batches of 100 JSON records, records/s; client", batchRecords, via(p.proxy), direct); err != nil {
		return err
	}
	return compare("The same through a relay that parses nothing; client", batchRecords, via(p.bare), direct)
}

// worker makes one call after the other.
type worker interface {
	call() error
	io.Closer
}

// function is a worker without a connection.
type function func() error

func (f function) call() error { return f() }
func (function) Close() error  { return nil }

// compare measures the two in turns and prints a row. Each call does so many units of work.
func compare(name string, units float64, ours, peer func() (worker, error)) error {
	var rates [2][]float64
	var ratios []float64
	for round := range *rounds {
		for i, open := range []func() (worker, error){ours, peer} {
			perSecond, err := rate(open)
			if err != nil {
				return err
			}
			rates[i] = append(rates[i], perSecond*units)
		}
		ratios = append(ratios, rates[0][round]/rates[1][round])
	}
	fmt.Printf("| %s | %.0f | %.0f | %.2f (%.2f to %.2f) |\n", name, median(rates[0]), median(rates[1]), median(ratios), slices.Min(ratios), slices.Max(ratios))
	return nil
}

// rate returns the calls per second of all workers together.
func rate(open func() (worker, error)) (_ float64, err error) {
	all := make([]worker, *workers)
	for w := range all {
		all[w], err = open()
		if err != nil {
			return 0, err
		}
		defer func() { err = errors.Join(err, all[w].Close()) }()
		if err := all[w].call(); err != nil {
			return 0, err
		}
	}
	var calls atomic.Int64
	var group sync.WaitGroup
	errs := make([]error, *workers)
	started := time.Now()
	for w := range errs {
		group.Go(func() {
			for ; errs[w] == nil && time.Since(started) < *span; calls.Add(1) {
				errs[w] = all[w].call()
			}
		})
	}
	group.Wait()
	return float64(calls.Load()) / time.Since(started).Seconds(), errors.Join(errs...)
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }
