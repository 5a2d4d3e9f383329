package apache

import (
	"errors"
	"slices"
	"sync"
	"time"
)

// startGap separates the starts of the long form's JVMs. Eight that load their classes together on two cores
// take 20 s to process a first record. Many Streams tests write records with the timestamp 0, which
// retention deletes 30 s after the broker's start.
const startGap = 15 * time.Second

// splitJobs makes a job of each method that needs no others. The remaining classes come first, because they take longest.
func splitJobs(classes []class) []class {
	var whole, single []class
	for _, c := range classes {
		if c.sharesSetup {
			whole = append(whole, c)
			continue
		}
		for method := range slices.Chunk(c.methods, 1) {
			single = append(single, class{name: c.name, methods: method})
		}
	}
	return append(whole, single...)
}

// runJobs runs the jobs in some JVMs side by side. It calls report, from several goroutines, once for each method.
func runJobs(o jvmOptions, lanes int, jobs []class, report func(result)) error {
	queue := make(chan class, len(jobs))
	for _, job := range jobs {
		queue <- job
	}
	close(queue)
	errs := make([]error, lanes)
	var group sync.WaitGroup
	for i := range lanes {
		if *long && i > 0 {
			time.Sleep(startGap)
		}
		group.Go(func() { errs[i] = runLane(o, queue, report) })
	}
	group.Wait()
	return errors.Join(errs...)
}

// runLane empties the queue with one JVM, and replaces one that has ended or hangs.
func runLane(o jvmOptions, queue <-chan class, report func(result)) error {
	for job := range queue {
		j, err := startJVM(o)
		if err != nil {
			return err
		}
		for more := true; more && runJob(j, o, job, report); {
			job, more = <-queue
		}
		if err := j.stop(); err != nil {
			return err
		}
	}
	return nil
}

// runJob returns whether the JVM can take another job.
func runJob(j *jvm, o jvmOptions, job class, report func(result)) bool {
	variants, err := j.run(job)
	if err != nil {
		variants = append(variants, result{status: failed, message: err.Error()})
	}
	for i, v := range variants {
		if o.binary == "" && v.status == nodeless {
			variants[i].status = passed
		}
	}
	for _, method := range job.methods {
		report(judge(job.name, method, variants))
	}
	return err == nil
}
