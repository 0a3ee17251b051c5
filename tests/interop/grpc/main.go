// A client of MigrationService on grpc-go: streams one partition in or out, resumes after disconnects, and prints one line of JSON.
//
//	CLUSTER_SECRET=… grpc [-partition N] [-entries N] [-bytes N] push|pull|put|get host:port
//
// It pushes entries that it makes up, and checks those that it pulls by their checksums.
package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"flag"
	"log"
	"os"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

var (
	partition = flag.Int("partition", 0, "which partition")
	entries   = flag.Int("entries", 1000, "how many entries to push")
	size      = flag.Int("bytes", 1000, "length of each value")
)

// transfer is the progress of one partition.
type transfer struct {
	name     string
	Count    uint32 `json:"count"`
	Checksum uint32 `json:"checksum"`
	Breaks   int    `json:"breaks"`
	Status   string `json:"status"`
	Message  string `json:"message"`
}

func main() {
	flag.Parse()
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	t := &transfer{name: rand.Text()}
	var err error
	switch verb, addr := flag.Arg(0), flag.Arg(1); verb {
	case "push":
		err = t.run(ctx, addr, t.push)
	case "pull":
		err = t.run(ctx, addr, t.pull)
	default:
		log.Fatal("say push or pull, and an address")
	}
	t.Status, t.Message = status.Code(err).String(), status.Convert(err).Message()
	if json.NewEncoder(os.Stdout).Encode(t) != nil || err != nil {
		os.Exit(1)
	}
}

// run retries a call after connection failures.
func (t *transfer) run(ctx context.Context, addr string, call func(context.Context, *grpc.ClientConn) error) error {
	conn, err := grpc.NewClient("passthrough:///"+addr, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return err
	}
	defer conn.Close()
	ctx = metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+os.Getenv("CLUSTER_SECRET"))
	for ; ; t.Breaks++ {
		if err := call(ctx, conn); status.Code(err) != codes.Unavailable || t.Breaks == 200 {
			return err
		}
		time.Sleep(20 * time.Millisecond)
	}
}
