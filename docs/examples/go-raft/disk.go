package raft

import (
	"encoding/json"
	"io/ioutil"
	"os"
)

func EmptyDisk() Disk { return Disk{vote: nobody, log: []Entry{{}}} }

func (disk *Disk) fields() *[]interface{} {
	return &[]interface{}{&disk.term, &disk.vote, &disk.base, &disk.baseStore, &disk.log}
}

// ReadDisk returns an empty disk if there is no file yet.
func ReadDisk(path string) (disk Disk, err error) {
	data, err := ioutil.ReadFile(path)
	if os.IsNotExist(err) {
		return EmptyDisk(), nil
	}
	if err == nil {
		err = json.Unmarshal(data, disk.fields())
	}
	return disk, err
}

// WriteDisk replaces the file in one step. That survives a kill, but a power failure would also need an fsync.
func WriteDisk(path string, disk Disk) error {
	data, err := json.Marshal(disk.fields())
	if err != nil {
		return err
	}
	if err := ioutil.WriteFile(path+".new", data, 0666); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}
