# After a change of migration.proto: `buf generate && deno fmt` in this folder, with protoc-gen-es and protoc-gen-go on the PATH.
version: v2
plugins:
  - local: protoc-gen-es
    out: .
    opt: [target=ts]
  - local: protoc-gen-go
    out: ../interop/grpc/pb
    opt: [paths=source_relative, Mmigration.proto=ck.example/interop/grpc/pb]
