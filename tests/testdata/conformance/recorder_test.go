// test_go_recorder.py runs these tests beside recorder.go.

package raft

import (
	"bytes"
	"encoding/gob"
	"os"
	"strings"
	"testing"
	"time"
)

func started(state *RecordedState) *RecordingMutex {
	mutex := &RecordingMutex{}
	mutex.StartRecording(0, 1, func() RecordedState { return *state })
	return mutex
}

// expectLines checks that the latest file has one line for each of the parts, which contains it.
func expectLines(t *testing.T, parts ...string) {
	text, err := os.ReadFile(latestRecording.recording.file.Name())
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	if err != nil || len(lines) != len(parts) {
		t.Fatal(err, lines)
	}
	for index, part := range parts {
		if !strings.Contains(lines[index], part) {
			t.Error(lines[index], "lacks", part)
		}
	}
}

func TestRecorderIgnoresKilledInstances(t *testing.T) {
	NewRecording("a/b")
	state := RecordedState{}
	killed := started(&state)
	killed.StopRecording()
	state.Term++
	killed.Record()
	successor := started(&state)
	killed.StopRecording()
	state.Term++
	killed.Record()
	successor.Record()
	expectLines(t, `"voters":[0]`, `"restarted":true`, `"term":2`)

	NewRecording("a/b")
	started(&state)
	state.Term++
	successor.Record()
	expectLines(t, `"voters":[0]`)
}

func TestRecorderHoldsBackASend(t *testing.T) {
	NewRecording(t.Name())
	state := RecordedState{}
	mutex := started(&state)
	mutex.Lock()
	go func() {
		time.Sleep(20 * time.Millisecond)
		state.Candidate = true
		mutex.Unlock()
	}()
	mutex.BeforeSend()
	expectLines(t, "follower", "candidate")
}

func TestRecorderSeesEachChangeOfTheLog(t *testing.T) {
	NewRecording(t.Name())
	bytes, number := []byte{1}, 7
	log := []interface{}{nil, bytes, &number, "\xff"}
	state := RecordedState{LastIndex: 4, Entry: func(index int) (int, interface{}) { return 1, log[index-1] }}
	mutex := started(&state)
	mutex.Record()
	bytes[0] = 2
	mutex.Record()
	state.LastIndex = 1
	mutex.Record()
	expectLines(t, `"7"},{"term":1,"value":"sha256:`, `"first":2,"entries":[{"term":1,"value":"[2]"`, `2,"entries":[]`)
}

func TestRecorderShowsALaggingIndexThatFalls(t *testing.T) {
	NewRecording(t.Name())
	state := RecordedState{SnapshotIndex: 5, Applied: 3, AppliedLags: true}
	mutex := started(&state)
	state.Applied = 2
	mutex.Record()
	expectLines(t, `"applied":5`, `"applied":2`)
}

func TestRecorderPrintsATimeAsItArrives(t *testing.T) {
	type lease struct{ Until time.Time }
	for _, until := range []time.Time{time.Now(), time.Now().In(time.FixedZone("IST", 19800))} {
		var wire bytes.Buffer
		var received lease
		checkRecording(gob.NewEncoder(&wire).Encode(lease{until}))
		checkRecording(gob.NewDecoder(&wire).Decode(&received))
		if text := recordedText(received); text != recordedText(lease{until}) || text == recordedText(lease{until.Add(1)}) {
			t.Error(until, "is recorded as", text)
		}
	}
}

func TestRecorderIsOffWithoutAFolder(t *testing.T) {
	t.Setenv("RAFT_LOGS", "")
	NewRecording(t.Name())
	mutex := &RecordingMutex{}
	mutex.StartRecording(0, 1, func() RecordedState { panic("the state was read") })
	mutex.Lock()
	mutex.Unlock()
	mutex.StopRecording()
}
