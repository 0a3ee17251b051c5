// Command ckit is the counterpart of bench/footprint/server.mjs in Go. Without arguments it is a
// bare server. With any first argument it also hosts a node of grafana/ckit, and the rest are seeds.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"

	"github.com/grafana/ckit"
	"github.com/grafana/ckit/peer"
	"github.com/grafana/ckit/shard"
)

// ringTokens is the default of our Node's sharder.
const ringTokens = 512

func main() {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(err)
	port := listener.Addr().(*net.TCPAddr).Port
	mux := http.NewServeMux()
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "hello") })
	server := http.Server{Handler: mux, Protocols: new(http.Protocols)}
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	go func() { log.Fatal(server.Serve(listener)) }()

	if len(os.Args) > 1 {
		startNode(mux, port, os.Args[2:])
	}
	fmt.Printf("{\"port\":%d,\"pid\":%d}\n", port, os.Getpid())
	select {}
}

func startNode(mux *http.ServeMux, port int, seeds []string) {
	transport := &http.Transport{Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(true)
	node, err := ckit.NewNode(&http.Client{Transport: transport}, ckit.Config{
		Name:          fmt.Sprintf("node-%d", port),
		AdvertiseAddr: fmt.Sprintf("127.0.0.1:%d", port),
		Label:         "bench",
		Sharder:       shard.Ring(ringTokens),
	})
	check(err)
	mux.Handle(node.Handler())
	mux.HandleFunc("/stats", func(w http.ResponseWriter, _ *http.Request) {
		check(json.NewEncoder(w).Encode(map[string]int{"peers": len(node.Peers())}))
	})
	check(node.Start(seeds))
	go func() { check(node.ChangeState(context.Background(), peer.StateParticipant)) }()
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
