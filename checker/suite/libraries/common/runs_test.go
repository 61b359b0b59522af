package raftcheck

import (
	"bytes"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

var (
	folder    = flag.String("logs", "", "the folder for the logs of the runs")
	runs      = flag.Int("runs", defaultRuns, "the number of runs")
	firstSeed = flag.Int64("seed", time.Now().UnixNano()/1000%1e9, "the seed of the first run")
	scratch   = flag.String("scratch", "", "make one run in this process, with its stores in this folder")
)

const runTimeout = 90 * time.Second

var cause = regexp.MustCompile(`(?m)^(panic|fatal error): .*`)

// TestRecord writes the log of each run. It judges nothing: check.sh passes the logs to Comitia.
func TestRecord(t *testing.T) {
	if *folder == "" {
		t.Skip("run check.sh")
	}
	if *scratch != "" {
		log, err := os.OpenFile(runFile(*firstSeed, "ndjson"), os.O_WRONLY|os.O_APPEND, 0)
		check(err)
		run(*firstSeed, *scratch, log)
		return
	}
	check(os.MkdirAll(*folder, 0o777))
	program := runProgram(t)
	var running sync.WaitGroup
	var hasHung atomic.Bool // Further runs would only delay the report.
	slots := make(chan struct{}, runtime.NumCPU())
	for seed := *firstSeed; seed < *firstSeed+int64(*runs); seed++ {
		if slots <- struct{}{}; hasHung.Load() {
			break
		}
		running.Add(1)
		go func(seed int64, scratch string) {
			defer running.Done()
			if !record(program, seed, scratch) {
				hasHung.Store(true)
			}
			<-slots
		}(seed, t.TempDir())
	}
	running.Wait()
}

// record makes a run in a process of its own. A panic then ends only that run, and becomes its last event.
func record(program string, seed int64, scratch string) (hasEnded bool) {
	log, err := os.OpenFile(runFile(seed, "ndjson"), os.O_WRONLY|os.O_APPEND|os.O_CREATE|os.O_TRUNC, 0o666)
	check(err)
	defer log.Close()

	var output bytes.Buffer
	process := exec.Command(program, "-test.run=^TestRecord$", "-logs="+*folder, "-scratch="+scratch, fmt.Sprint("-seed=", seed))
	process.Env = append(os.Environ(), "GOMAXPROCS=1", "GODEBUG=randseednop=0")
	process.Stdout, process.Stderr = &output, &output
	check(process.Start())
	// At this signal, Go prints the stack of each goroutine, and exits.
	limit := time.AfterFunc(runTimeout, func() { _ = process.Process.Signal(syscall.SIGQUIT) })
	err = process.Wait()
	hasEnded = limit.Stop()
	if err == nil {
		return true
	}

	text := withoutHeaders(output.Bytes())
	check(os.WriteFile(runFile(seed, "txt"), text, 0o666))
	message := err.Error()
	if !hasEnded {
		message = fmt.Sprint("the run did not end within ", runTimeout, "; see ", runFile(seed, "txt"))
	} else if line := cause.Find(text); line != nil {
		message, _, _ = strings.Cut(string(line), " [recovered")
	}
	writeFailure(log, message)
	return hasEnded
}

// withoutHeaders removes the 16 bytes that Go puts before each write to the terminal, if its time is virtual.
func withoutHeaders(output []byte) (text []byte) {
	for {
		before, after, _ := bytes.Cut(output, []byte("\x00\x00PB"))
		if text = append(text, before...); len(after) < 12 {
			return text
		}
		output = after[12:]
	}
}

// writeFailure ends a log. Each event needs a node, so it names the first.
func writeFailure(log io.Writer, message string) {
	writeEvent(log, "failed", serverID(0), fields{"message": message})
}

func runFile(seed int64, extension string) string {
	return filepath.Join(*folder, fmt.Sprintf("seed-%d.%s", seed, extension))
}
