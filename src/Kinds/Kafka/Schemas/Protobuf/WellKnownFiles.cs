using System.Collections.Frozen;
using Google.Protobuf.Reflection;
using Google.Protobuf.WellKnownTypes;
using Google.Type;

namespace Quorate.Kafka.Schemas.Protobuf;

/// <summary>The files that Confluent's serializers import without registering them.</summary>
internal static class WellKnownFiles
{
    private const string Meta = """
        syntax = "proto3";
        package confluent;
        import "google/protobuf/descriptor.proto";
        message Meta {
          string doc = 1; map<string, string> params = 2; repeated string tags = 3; repeated Rule rules = 4;
        }
        message Rule { string name = 1; string doc = 2; string expr = 3; string sql = 4; }
        extend google.protobuf.FileOptions { Meta file_meta = 1088; }
        extend google.protobuf.MessageOptions { Meta message_meta = 1088; }
        extend google.protobuf.FieldOptions { Meta field_meta = 1088; }
        extend google.protobuf.EnumOptions { Meta enum_meta = 1088; }
        extend google.protobuf.EnumValueOptions { Meta enum_value_meta = 1088; }
        """;

    private const string Head = """syntax = "proto3"; package confluent.type; """;
    private const string Decimal = Head + "message Decimal { bytes value = 1; uint32 precision = 2; int32 scale = 3; }";
    private const string Variant = Head + "message Variant { bytes metadata = 1; bytes value = 2; }";

    private static readonly Lazy<FrozenDictionary<string, ProtoFile>> Files = new(Load);

    public static ProtoFile Descriptors => Files.Value["google/protobuf/descriptor.proto"];

    public static IEnumerable<KeyValuePair<string, ProtoFile>> All =>
        Files.Value.OrderBy(static one => one.Key, StringComparer.Ordinal);

    public static ProtoMessage Message(string name) => Descriptors.Root.Nested[name];

    private static FrozenDictionary<string, ProtoFile> Load()
    {
        // Each file comes after its imports.
        FileDescriptor[] google =
        [
            DescriptorReflection.Descriptor, AnyReflection.Descriptor, SourceContextReflection.Descriptor,
            TypeReflection.Descriptor, ApiReflection.Descriptor, DurationReflection.Descriptor,
            EmptyReflection.Descriptor, FieldMaskReflection.Descriptor, StructReflection.Descriptor,
            TimestampReflection.Descriptor, WrappersReflection.Descriptor, CalendarPeriodReflection.Descriptor,
            ColorReflection.Descriptor, DateReflection.Descriptor, DatetimeReflection.Descriptor,
            DayofweekReflection.Descriptor, DecimalReflection.Descriptor, ExprReflection.Descriptor,
            FractionReflection.Descriptor, IntervalReflection.Descriptor, LatlngReflection.Descriptor,
            LocalizedTextReflection.Descriptor, MoneyReflection.Descriptor, MonthReflection.Descriptor,
            PhoneNumberReflection.Descriptor, PostalAddressReflection.Descriptor, QuaternionReflection.Descriptor,
            TimeofdayReflection.Descriptor,
        ];
        Dictionary<string, ProtoFile> files = [];
        foreach (FileDescriptor file in google)
        {
            files[file.Name] = ProtoLinker.Link(new(file.ToProto(), new(new("schema"))), [], files);
        }

        files["confluent/meta.proto"] = ProtoParser.Parse(Meta, files);
        files["confluent/type/variant.proto"] = ProtoParser.Parse(Variant, files);

        // Confluent's Python client has the second path.
        files["confluent/type/decimal.proto"] = files["confluent/types/decimal.proto"] =
            ProtoParser.Parse(Decimal, files);
        return files.ToFrozenDictionary();
    }
}
