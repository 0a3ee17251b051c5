package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"

	"ck.example/interop/grpc/pb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

const service = "/clusterkit.MigrationService/"

// add counts an entry.
func (t *transfer) add(entry *pb.KeyValue) {
	head := binary.BigEndian.AppendUint32(nil, uint32(len(entry.Key)))
	head = binary.BigEndian.AppendUint32(head, uint32(len(entry.Value)))
	t.Checksum = crc32.Update(t.Checksum, crc32.IEEETable, append(head, entry.Key...))
	t.Checksum = crc32.Update(t.Checksum, crc32.IEEETable, entry.Value)
	t.Count++
}

// pull reads the entries after the last one that it has.
func (t *transfer) pull(ctx context.Context, conn *grpc.ClientConn) error {
	stream, err := conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, service+"StreamPartition")
	if err != nil {
		return err
	}
	request := &pb.StreamRequest{Partition: int32(*partition), Transfer: t.name, After: t.Count, Checksum: t.Checksum}
	if err := stream.SendMsg(request); err != nil {
		return err
	}
	for {
		entry := &pb.KeyValue{}
		if err := stream.RecvMsg(entry); err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		if t.add(entry); entry.Sequence != t.Count || entry.GetChecksum() != t.Checksum {
			return status.Errorf(codes.DataLoss, "entry %d is not what was sent", t.Count)
		}
	}
}

// push sends the entries after the last one that the member has.
func (t *transfer) push(ctx context.Context, conn *grpc.ClientConn) error {
	ctx = metadata.AppendToOutgoingContext(ctx, "partition", fmt.Sprint(*partition), "transfer", t.name, "replace", "true")
	taken := &pb.MigrationResponse{}
	if err := conn.Invoke(ctx, service+"Progress", &pb.ProgressRequest{Transfer: t.name}, taken); err == nil {
		ctx = metadata.AppendToOutgoingContext(ctx, "after", fmt.Sprint(taken.Count))
	} else if status.Code(err) != codes.NotFound {
		return err
	}
	t.Count, t.Checksum = taken.Count, taken.Checksum
	stream, err := conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true}, service+"ReceivePartition")
	if err != nil {
		return err
	}
	value := make([]byte, *size)
	for int(t.Count) < *entries {
		entry := &pb.KeyValue{Key: fmt.Sprintf("%08d", t.Count), Value: value}
		copy(value, entry.Key)
		t.add(entry)
		entry.Sequence, entry.Checksum = t.Count, &t.Checksum
		if stream.SendMsg(entry) != nil {
			break // RecvMsg says why
		}
	}
	if err := stream.CloseSend(); err != nil {
		return err
	}
	if err := stream.RecvMsg(taken); err != nil {
		return err
	}
	if !taken.Success || taken.Count != t.Count || taken.Checksum != t.Checksum {
		return status.Errorf(codes.DataLoss, "the member has something else: %v", taken)
	}
	return nil
}
