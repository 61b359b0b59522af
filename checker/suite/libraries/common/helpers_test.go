package raftcheck

import (
	"fmt"
	"io"
	"math/rand"
)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func oneIn(n int) bool { return rand.Intn(n) == 0 }

func pick[T any](choices ...T) T { return choices[rand.Intn(len(choices))] }

// closeAll closes each part of a server once, even if it has several roles.
func closeAll(parts ...interface{}) {
	closed := map[string]bool{}
	for _, part := range parts {
		name := fmt.Sprintf("%T %p", part, part)
		if closer, ok := part.(io.Closer); ok && !closed[name] {
			closed[name] = true
			check(closer.Close())
		}
	}
}
