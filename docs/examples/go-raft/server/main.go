// This program runs one node of the Raft as a key-value server. Peers and clients share one HTTP port.
//
//	server -id 0 127.0.0.1:7000 127.0.0.1:7001 127.0.0.1:7002
package main

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"math/rand"
	"net/http"
	"reflect"
	"time"

	"raft"
)

const diskFile = "disk.json"

type host struct {
	addresses []string
	client    http.Client
	saved     raft.Disk
}

func (h *host) Call(peer int, request raft.Request) (reply raft.Reply) {
	body, err := json.Marshal(request)
	check(err)
	response, err := h.client.Post("http://"+h.addresses[peer]+"/raft", "application/json", bytes.NewReader(body))
	if err != nil {
		return raft.Reply{}
	}
	defer response.Body.Close()
	if json.NewDecoder(response.Body).Decode(&reply) != nil {
		return raft.Reply{}
	}
	return reply
}

func (h *host) Save(disk raft.Disk) {
	if !reflect.DeepEqual(disk, h.saved) {
		check(raft.WriteDisk(diskFile, disk))
		h.saved = disk
	}
}

func answer(w http.ResponseWriter, value string, err error) {
	switch err {
	case nil:
		fmt.Fprint(w, value)
	case raft.ErrNotLeader:
		http.Error(w, err.Error(), http.StatusMisdirectedRequest)
	default:
		http.Error(w, err.Error(), http.StatusGatewayTimeout)
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	id := flag.Int("id", 0, "this node's position among the addresses")
	events := flag.String("events", "", "the file to which all nodes append their states")
	restarted := flag.Bool("restarted", false, "record the first state as a restart")
	flag.Parse()
	if *id < 0 || *id >= flag.NArg() {
		log.Fatal("usage: server -id POSITION ADDRESS...")
	}
	if *events != "" {
		raft.JoinRecording(*events, *id, *restarted)
	}
	rand.Seed(time.Now().UnixNano())
	disk, err := raft.ReadDisk(diskFile)
	check(err)
	client := http.Client{Timeout: time.Second, Transport: &http.Transport{MaxIdleConnsPerHost: 16}}
	node := raft.Make(*id, flag.NArg(), &host{addresses: flag.Args(), client: client}, disk)

	http.HandleFunc("/raft", func(w http.ResponseWriter, r *http.Request) {
		var request raft.Request
		if json.NewDecoder(r.Body).Decode(&request) == nil {
			json.NewEncoder(w).Encode(node.Handle(request))
		}
	})
	http.HandleFunc("/write", func(w http.ResponseWriter, r *http.Request) {
		_, err := node.Execute(raft.Command{Key: r.FormValue("key"), Value: r.FormValue("value")})
		answer(w, "", err)
	})
	http.HandleFunc("/read", func(w http.ResponseWriter, r *http.Request) {
		store, err := node.Execute(raft.Command{}) // The no-op proves that this node still leads.
		answer(w, store[r.FormValue("key")], err)
	})
	check(http.ListenAndServe(flag.Arg(*id), nil))
}
