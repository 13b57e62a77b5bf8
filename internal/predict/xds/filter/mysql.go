package filter

import (
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

// Only Envoy's contrib API has the type of mysqlProxy. Converting a listener with that filter to JSON needs the type.
func init() {
	text := func(name string, number int32) *descriptorpb.FieldDescriptorProto {
		return &descriptorpb.FieldDescriptorProto{Name: &name, Number: &number, Type: descriptorpb.FieldDescriptorProto_TYPE_STRING.Enum()}
	}
	file, err := protodesc.NewFile(&descriptorpb.FileDescriptorProto{
		Name:    proto.String("mysql_proxy.proto"),
		Package: proto.String("envoy.extensions.filters.network.mysql_proxy.v3"),
		Syntax:  proto.String("proto3"),
		MessageType: []*descriptorpb.DescriptorProto{{
			Name: proto.String("MySQLProxy"), Field: []*descriptorpb.FieldDescriptorProto{text("stat_prefix", 1), text("access_log", 2)},
		}},
	}, nil)
	if err == nil {
		err = protoregistry.GlobalTypes.RegisterMessage(dynamicpb.NewMessageType(file.Messages().Get(0)))
	}
	if err != nil {
		panic(err)
	}
}
