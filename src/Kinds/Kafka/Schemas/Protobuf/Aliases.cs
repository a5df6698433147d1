global using FieldKind = Google.Protobuf.Reflection.FieldDescriptorProto.Types.Type;
global using FieldLabel = Google.Protobuf.Reflection.FieldDescriptorProto.Types.Label;
global using WireType = Google.Protobuf.WireFormat.WireType;
