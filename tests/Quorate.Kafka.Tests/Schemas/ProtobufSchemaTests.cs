using System.Text.Json.Nodes;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Quorate.Kafka.Schemas;
using SchemaSamples;
using Xunit;
using static Quorate.Kafka.Tests.Schemas.Samples;

namespace Quorate.Kafka.Tests.Schemas;

public sealed class ProtobufSchemaTests
{
    [Theory]
    [InlineData("order")]
    [InlineData("legacy")]
    public void Text_and_descriptor_both_give_the_descriptor_of_protoc(string name)
    {
        ByteString compiled = (name == "order" ? Order.Descriptor : Legacy.Descriptor).File.SerializedData;
        Schema text = Proto(ProtoText(name)), binary = Proto(compiled.ToBase64());
        Assert.Equal(text.Canonical, binary.Canonical);
        Assert.Equal(Read(compiled), Read(ByteString.FromBase64(text.Serialized)));
        Assert.Equal(Read(compiled), Read(ByteString.FromBase64(binary.Serialized)));

        static string Read(ByteString bytes)
        {
            FileDescriptorProto file = FileDescriptorProto.Parser.ParseFrom(bytes);
            (file.Name, file.Syntax) = ("", file.HasSyntax ? file.Syntax : "proto2");
            return $"{file} {file.ToByteString().ToBase64()}";
        }
    }

    [Fact]
    public void The_canonical_form_has_the_layout_of_Confluent_and_the_normalized_one_sorts()
    {
        Schema schema = Proto3("package p; message M { enum E { A = 0; } .p.M.E b = 2; map<bool, M> a = 1; } // x");
        Assert.Equal(
            "syntax = \"proto3\";\npackage p;\n\nmessage M {\n  E b = 2;\n  map<bool, M> a = 1;\n\n"
                + "  enum E {\n    A = 0;\n  }\n}\n",
            schema.Canonical);
        Assert.Contains("  map<bool, .p.M> a = 1;\n  .p.M.E b = 2;\n", schema.Normalized, StringComparison.Ordinal);
    }

    [Fact]
    public void A_map_as_Java_writes_it_is_folded_unless_that_would_move_a_message()
    {
        const string Map =
            "repeated .M.AEntry a = 1; message AEntry { option map_entry = true; bool key = 1; bool value = 2; }";
        Assert.Equal(Message("map<bool, bool> a = 1;").Canonical, Message(Map).Canonical);
        Assert.Contains("message AEntry", Message(Map + "message N {}").Canonical, StringComparison.Ordinal);
    }

    [Fact]
    public void Well_known_files_need_no_reference_but_may_have_one()
    {
        const string Text = """
            import 'google/type/money.proto'; import 'confluent/type/decimal.proto';
            message M {
              google.type.Money a = 1;
              confluent.type.Decimal b = 2 [(confluent.field_meta) = { params: [{ key: "scale", value: "2" }] }];
            }
            """;
        Schema money = Proto(Google.Type.MoneyReflection.Descriptor.SerializedData.ToBase64());
        string canonical = Proto(Proto3(Text).Serialized).Canonical;
        Assert.Contains("""{ params: [{ key: "scale", value: "2" }] }""", canonical, StringComparison.Ordinal);
        Assert.Equal(canonical, Proto3(Text, new SchemaReference("google/type/money.proto", money)).Canonical);
        Schema descriptors = Proto(DescriptorReflection.Descriptor.SerializedData.ToBase64());
        Assert.Equal(
            Proto(ProtoText("legacy")).Canonical,
            Proto(ProtoText("legacy"), new SchemaReference("google/protobuf/descriptor.proto", descriptors)).Canonical);
    }

    [Theory]
    [InlineData("\nint32 a = 1", "line 2: expected ';'")]
    [InlineData("Nope a = 1;", "M.a: the type 'Nope'")]
    [InlineData("int32 a = 1; int32 b = 1;", "another field")]
    [InlineData("int32 a = 1; int32 a = 2;", "already defined")]
    [InlineData("int32 a = 19000;", "not available")]
    [InlineData("int32 a = 2; reserved 1 to 3;", "reserved")]
    [InlineData("required int32 a = 1;", "proto3")]
    [InlineData("map<float, M> a = 1;", "one key")]
    [InlineData("enum E { A = 1; }", "must be zero")]
    [InlineData("option message_set_wire_format = true;", "not supported")]
    [InlineData("oneof o {}", "no fields")]
    [InlineData("option (nope) = 1;", "no option")]
    public void An_invalid_message_is_refused(string body, string reason) => AssertRefused(reason, () => Message(body));

    [Theory]
    [InlineData("edition = '2001';", "the edition 2023")]
    [InlineData("import 'order.proto';", "reads no files")]
    [InlineData("nonsense", "neither .proto text nor")]
    public void An_invalid_file_is_refused(string text, string reason) => AssertRefused(reason, () => Proto(text));

    [Theory]
    [InlineData("uint64 c = 1; M d = 3;", "bool a = 1; M b = 2;", null)]
    [InlineData("int32 a = 1;", "int64 a = 1;", "FIELD_TYPE_NARROWED")]
    [InlineData("uint64 a = 1;", "int32 a = 1;", "FIELD_TYPE_NARROWED")]
    [InlineData("string a = 1;", "bytes a = 1;", "FIELD_TYPE_NARROWED")]
    [InlineData("string a = 1;", "repeated string a = 1;", "FIELD_LABEL_CHANGED")]
    [InlineData("repeated string a = 1;", "string a = 1;", null)]
    [InlineData("M a = 2; M b = 1;", "M a = 1; M b = 2;", "FIELD_NUMBER_CHANGED")]
    [InlineData("reserved 1; M a = 2;", "M a = 1;", null)]
    [InlineData("M old = 1; M a = 2;", "M a = 1;", null)]
    [InlineData("E a = 1; enum E { A = 0; B = 2; }", "E a = 1; enum E { A = 0; B = 1; }", "ENUM_CONST_CHANGED")]
    [InlineData("E a = 1; enum E { A = 0; }", "E a = 1; enum E { A = 0; B = 1; }", null)]
    [InlineData("sint32 a = 1;", "int32 a = 1;", "FIELD_SCALAR_KIND_CHANGED at M.a")]
    [InlineData("M a = 1;", "bytes a = 1;", "FIELD_KIND_CHANGED")]
    [InlineData("N a = 1; message N {}", "M a = 1;", "FIELD_NAMED_TYPE_CHANGED")]
    [InlineData("", "message N {}", "MESSAGE_REMOVED")]
    [InlineData("map<int64, bytes> b = 1;", "map<int32, string> a = 1;", null)]
    [InlineData("map<int32, float> a = 1;", "map<int32, string> a = 1;", "FIELD_SCALAR_KIND_CHANGED")]
    [InlineData("optional int32 a = 1;", "repeated int32 a = 1;", "FIELD_NUMERIC_LABEL_CHANGED")]
    [InlineData("oneof o { M a = 1; M b = 2; }", "optional M a = 1;", null)]
    [InlineData("oneof o { M a = 1; M b = 2; }", "M a = 1; M b = 2;", "MULTIPLE_FIELDS_MOVED_TO_ONEOF")]
    [InlineData("oneof o { M a = 1; M b = 2; }", "M a = 1; oneof o { M b = 2; }", "FIELD_MOVED_TO_EXISTING_ONEOF")]
    [InlineData("oneof o { M a = 1; }", "oneof o { M a = 1; M b = 2; }", "ONEOF_FIELD_REMOVED")]
    [InlineData("", "oneof o { M a = 1; M b = 2; }", null)]
    public void Messages_are_compared(string reader, string writer, string? problem) =>
        AssertProblem(problem, Message(reader), Message(writer));

    [Theory]
    [InlineData("required string a = 1;", "optional string a = 1;", "REQUIRED_FIELD_ADDED")]
    [InlineData("optional int32 a = 1 [default = 1];", "optional int32 a = 1;", "FIELD_DEFAULT_CHANGED")]
    [InlineData("optional int32 a = 1 [default = 0];", "optional bool a = 1;", null)]
    [InlineData("optional E a = 1; enum E { A = 0; }", "optional E a = 1; enum E { A = 0; B = 1; }", "CONST_REMOVED")]
    [InlineData("extend M { optional float e = 9; }", "extend M { optional bool e = 9; }", "KIND_CHANGED")]
    public void Messages_of_proto2_are_compared(string reader, string writer, string? problem) => AssertProblem(
        problem, Proto($"message M {{ extensions 9; {reader} }}"), Proto($"message M {{ extensions 9; {writer} }}"));

    [Fact]
    public void A_field_is_compared_with_the_extension_that_has_its_number()
    {
        Schema extended = Proto("message M { extensions 9; } extend M { optional int32 e = 9; }");
        AssertProblem("FIELD_TYPE_NARROWED", Proto("message M { optional bool e = 9; }"), extended);
        AssertProblem("FIELD_TYPE_NARROWED", extended, Proto("message M { optional int64 e = 9; }"));
        AssertProblem(null, Proto("message M { optional int32 e = 9; }"), extended);
    }

    [Theory]
    [InlineData(
        "edition = '2023'; message M { reserved b; M a = 1 [features.field_presence = LEGACY_REQUIRED]; M c = 2; }",
        "message M { reserved 'b'; required M a = 1; optional M c = 2; }")]
    [InlineData(
        "message M { optional uint32 a = 1 [default = -1]; }",
        "message M { optional uint32 a = 1 [default = 4294967295]; }")]
    [InlineData(
        "package google.protobuf; message M { optional M a = 1 [edition_defaults = { edition: '2023' }]; }",
        "package google.protobuf; message M { optional M a = 1; }")]
    public void Other_notations_become_plain_proto2(string text, string plain) =>
        Assert.Equal(Proto(plain).Canonical, Proto(text).Canonical);

    [Fact]
    public void Only_the_file_of_Confluent_declares_its_options() => Assert.Contains(
        "import \"confluent/meta.proto\"",
        Proto3(
            "import 'event_meta.proto'; option (confluent.file_meta).doc = 'a';",
            new SchemaReference("event_meta.proto", Message(""))).Canonical,
        StringComparison.Ordinal);

    [Fact]
    public void Packages_required_fields_and_imported_messages_are_compared()
    {
        AssertProblem("PACKAGE_CHANGED", Proto3("package a;"), Proto3("package b;"));
        AssertProblem("REQUIRED_FIELD_ADDED", Proto("message M { required M a = 1; }"), Message(""));
        AssertProblem("REQUIRED_FIELD_REMOVED", Message(""), Proto("message M { required M a = 1; }"));
        AssertProblem("at M.a", Using("float a = 1;"), Using("bool a = 1;"));

        static Schema Using(string body) => Proto3(
            "import 'via'; message N { M m = 1; }",
            new SchemaReference("via", Proto3("import public 'm';", new SchemaReference("m", Message(body)))));
    }

    [Fact]
    public void Random_records_are_decoded_as_the_generated_code_decodes_them()
    {
        Schema schema = Proto(ProtoText("order"));
        var random = new Random(1);
        for (int i = 0; i < 200; i++)
        {
            // Two messages in a row are merged.
            byte[] data = [0, .. Next().ToByteArray(), .. Next().ToByteArray()];
            string expected = Order.Parser.ParseFrom(data.AsSpan(1)).ToString(), found = schema.Decode(data);
            Assert.True(JsonNode.DeepEquals(JsonNode.Parse(expected), JsonNode.Parse(found)), $"{expected}\n{found}");
        }

        long Bits() => random.NextInt64(long.MinValue, long.MaxValue) >> random.Next(64);

        Order Next()
        {
            Order order = random.Next(3) == 0 ? new() { Parent = Next() } : new() { Shop = $"é\"{Bits()}" };
            (order.Small, order.SignedSmall, order.BothSmall) = ((int)Bits(), (int)Bits(), (int)Bits());
            (order.Large, order.SignedLarge, order.BothLarge) = (Bits(), Bits(), Bits());
            (order.UnsignedSmall, order.FixedSmall) = ((uint)Bits(), (uint)Bits());
            (order.UnsignedLarge, order.FixedLarge) = ((ulong)Bits(), (ulong)Bits());
            (order.Ratio, order.Price, order.Paid) = (Bits() / 3f, BitConverter.Int64BitsToDouble(Bits()), Bits() > 0);
            order.Blob = ByteString.CopyFrom(BitConverter.GetBytes(Bits()));
            order.Packed.Add([(int)Bits(), 0]);
            order.States.Add((Order.Types.State)random.Next(-1, 3));
            order.LinesById[random.Next(3)] = new() { Sku = $"{Bits()}" };
            return order;
        }
    }

    [Theory]
    [InlineData("order", "0400000A0161", "{'sku':'a'}")]
    [InlineData("order", "0400040A01611001", "{'text':'a'}")]
    [InlineData("order", "0805", "{'small':5}")]
    [InlineData("legacy", "0033080134A2060161", "{'part':[{'size':1}],'[schema_samples.extra]':'a'}")]
    public void The_indexes_choose_the_same_message_in_every_form(string name, string hex, string expected)
    {
        Schema schema = Proto(ProtoText(name));
        Assert.All(
            [schema.Canonical, schema.Normalized, schema.Serialized],
            form => Assert.Equal(Quoted(expected), Proto(form).Decode(Convert.FromHexString(hex))));
    }

    private static Schema Message(string body) => Proto3($"message M {{ {body} }}");
}
