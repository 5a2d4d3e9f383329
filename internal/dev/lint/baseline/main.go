// Command baseline compares the linters' findings, which it reads from standard input, with those
// of the code of release 0.1. .ci/lint runs it.
//
//	baseline [-prune] FILE DIR...
//
// FILE has lines of "COUNT<tab>FILE<tab>MESSAGE", and the DIRs are the directories that were linted.
// The command fails if a file has more findings than FILE counts, and also if it has fewer, because
// the spare entry would hide the next finding. -prune removes spare entries instead.
package main

import (
	"flag"
	"fmt"
	"io"
	"os"
)

func main() {
	prune := flag.Bool("prune", false, "remove the entries that match no finding")
	flag.Parse()
	problems, err := run(flag.Arg(0), flag.Args()[1:], *prune)
	if err != nil {
		problems = append(problems, err.Error())
	}
	for _, p := range problems {
		fmt.Println(p)
	}
	if len(problems) > 0 {
		os.Exit(1)
	}
}

func run(path string, dirs []string, prune bool) (problems []string, err error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	exempt, err := parse(string(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	findings, err := io.ReadAll(os.Stdin)
	if err != nil {
		return nil, err
	}
	problems, spare := exempt.compare(string(findings), dirs)
	if prune {
		return problems, os.WriteFile(path, []byte(exempt.without(spare).String()), 0o644)
	}
	if len(spare) > 0 {
		problems = append(problems, fmt.Sprintf("%s has entries that match no finding. If their code has moved, give them its new file. "+
			"If it is gone, run .ci/lint --prune.\n%s", path, spare))
	}
	return problems, nil
}
