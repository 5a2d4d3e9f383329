package apache

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"
)

// status is the outcome of a method, or of one variant: a set of parameters or a layout of the cluster.
type status string

const (
	passed   status = "passed"
	failed   status = "failed"
	skipped  status = "skipped"  // disabled, or aborted by an assumption
	nodeless status = "nodeless" // passed without a Barnabas process
)

// result is a line from Reporter.java, or the combined result of all variants of a method.
type result struct {
	status status
	// name is "CLASS.METHOD" in a combined result. For a variant it is the method, or "" for the setup or teardown of its class.
	name    string
	took    time.Duration
	message string
}

func parseResult(line string) (result, error) {
	fields := strings.SplitN(line, "\t", 4)
	if len(fields) < 4 {
		return result{}, fmt.Errorf("malformed result %q", line)
	}
	millis, err := strconv.Atoi(fields[2])
	return result{status: status(fields[0]), name: fields[1], took: time.Duration(millis) * time.Millisecond, message: fields[3]}, err
}

func (r result) String() string {
	return fmt.Sprintf("%s\t%s\t%d\t%s", r.status, r.name, r.took.Milliseconds(), r.message)
}

// judge returns the combined result of a method. The method has passed if it has variants, and they and its class have all passed.
func judge(className, method string, variants []result) result {
	combined := result{status: passed, name: className + "." + method}
	ran := false
	for _, v := range variants {
		if v.name != method && v.name != "" {
			continue
		}
		ran = true
		combined.took += v.took
		if v.status != passed && combined.status != failed {
			combined.status = v.status
			combined.message = v.message
		}
	}
	if !ran {
		combined.status = failed
		combined.message = "JUnit reported no result"
	}
	return combined
}

func TestMethodPassesOnlyIfAllVariantsPass(t *testing.T) {
	ok := result{status: passed, name: "m"}
	for _, c := range []struct {
		name     string
		variants []result
		want     status
	}{
		{"all passed", []result{ok, ok, {status: failed, name: "other"}}, passed},
		{"one failed", []result{ok, {status: failed, name: "m"}, ok}, failed},
		{"one skipped", []result{{status: skipped, name: "m"}, ok}, skipped},
		{"failed and skipped", []result{{status: failed, name: "m"}, {status: skipped, name: "m"}}, failed},
		{"no node", []result{{status: nodeless, name: "m"}}, nodeless},
		{"teardown of the class failed", []result{ok, {status: failed}}, failed},
		{"never ran", []result{{status: passed, name: "other"}}, failed},
	} {
		if got := judge("C", "m", c.variants).status; got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
}
