using Google.Protobuf.Reflection;

namespace Quorate.Kafka.Schemas.Protobuf;

/// <summary>Checks the rules of the language that go beyond grammar and names.</summary>
internal static class ProtoRules
{
    public static void Check(ProtoFile file, Budget budget)
    {
        foreach (ProtoSymbol symbol in file.Declared)
        {
            if (symbol is ProtoMessage { IsMapEntry: true } entry && !IsValidEntry(entry.Proto))
            {
                throw ProtoFile.Invalid(
                    entry.FullName, "a map needs one value and one key, which is an integer, a bool or a string");
            }

            string? fault = symbol switch
            {
                ProtoField field => FieldFault(field) ?? ExtensionFault(field, budget),
                ProtoMessage message => MessageFault(message),
                ProtoEnum type => EnumFault(type),
                _ => null,
            };
            if (fault is not null) { file.Tolerate(symbol.FullName, fault); }
        }
    }

    private static string? FieldFault(ProtoField field) => field.Proto switch
    {
        { Number: < 1 or > ProtoField.MaxNumber or (>= 19000 and <= 19999) } =>
            $"the number {field.Proto.Number} is not available for fields",
        { Label: FieldLabel.Required } or { HasDefaultValue: true } or { Type: FieldKind.Group }
            when field.File.IsProto3 => "proto3 has no required fields, defaults or groups",
        { HasDefaultValue: true, Label: FieldLabel.Repeated } => "a repeated field cannot have a default",
        { HasOneofIndex: true, Label: not FieldLabel.Optional } => "a field of a oneof cannot be repeated or required",
        { HasExtendee: true, Label: FieldLabel.Required } => "an extension cannot be required",
        { Options.Packed: true } when !field.IsRepeated || !field.IsNumeric => "only repeated numbers can be packed",
        { HasExtendee: false } when field is { File.IsProto3: true, Enum.File.IsProto3: false } =>
            "proto3 cannot use an enum of proto2",
        { Type: FieldKind.Group } when field.IsMap || !IsBeside(field)
            || !field.Proto.Name.SequenceEqual(field.Message!.Proto.Name.Select(char.ToLowerInvariant)) =>
            "a group must be declared with its field",
        _ when field.IsMap && (!field.IsRepeated || field.Proto.HasExtendee || !IsBeside(field)) =>
            "a map must be a repeated field of the message that declares its entry",
        _ => null,
    };

    private static bool IsBeside(ProtoField field) =>
        field.Message!.File == field.File && Names.Parent(field.Message.FullName) == Names.Parent(field.FullName);

    private static string? ExtensionFault(ProtoField field, Budget budget)
    {
        if (field.Extendee is not { } target) { return null; }
        budget.Spend(target.Proto.ExtensionRange.Count);
        return target.Proto.ExtensionRange.Any(one => one.Start <= field.Proto.Number && field.Proto.Number < one.End)
            ? null
            : $"{target.FullName} has no extension range with the number {field.Proto.Number}";
    }

    private static bool IsValidEntry(DescriptorProto proto) =>
        proto is
        {
            Field: [{ Name: "key", Number: 1 } key, { Name: "value", Number: 2, Type: not FieldKind.Group }],
            NestedType: [], EnumType: [], Extension: [], ExtensionRange: [],
        }
        && proto.Field.All(static one => one.Label == FieldLabel.Optional)
        && key.Type is not (FieldKind.Float or FieldKind.Double or FieldKind.Bytes)
            and not (FieldKind.Enum or FieldKind.Message or FieldKind.Group);

    private static string? MessageFault(ProtoMessage message)
    {
        DescriptorProto proto = message.Proto;
        if (proto.Options?.MessageSetWireFormat == true) { return "the MessageSet format is not supported"; }
        if (message.File.IsProto3 && proto.ExtensionRange.Count > 0) { return "proto3 has no extension ranges"; }
        if (!proto.Field.Where(static one => one.HasOneofIndex).Select(static one => one.OneofIndex).ToHashSet()
            .SetEquals(Enumerable.Range(0, proto.OneofDecl.Count)))
        {
            return "a oneof has no fields or is not declared";
        }

        if (message.File.IsProto3 && proto.Field.CountBy(ProtoField.JsonName).Any(static one => one.Value > 1))
        {
            return "two fields have the same name in JSON";
        }

        return ReservedFault(
            proto.Field.Select(static one => one.Name).Intersect(proto.ReservedName),
            [
                .. message.Fields.Keys.Select(static number => (number, number)),
                .. proto.ReservedRange.Select(static one => (one.Start, one.End - 1)),
                .. proto.ExtensionRange.Select(static one => (one.Start, one.End - 1)),
            ]);
    }

    private static string? EnumFault(ProtoEnum type) => type.Proto switch
    {
        { Value: [] } => "an enum needs a value",
        { Value: [{ Number: not 0 }, ..] } when type.File.IsProto3 => "the first value must be zero in proto3",
        not { Options.AllowAlias: true } when type.NameOf.Count < type.NumberOf.Count =>
            "two values have the same number, which needs the option allow_alias",
        _ => ReservedFault(
            type.NumberOf.Keys.Intersect(type.Proto.ReservedName),
            [
                .. type.NameOf.Keys.Select(static number => (number, number)),
                .. type.Proto.ReservedRange.Select(static one => (one.Start, one.End)),
            ]),
    };

    private static string? ReservedFault(IEnumerable<string> reservedInUse, List<(int First, int Last)> ranges)
    {
        ranges.Sort();
        for (int i = 1; i < ranges.Count; i++)
        {
            if (ranges[i].First <= ranges[i - 1].Last) { return $"the number {ranges[i].First} is already reserved"; }
        }

        return reservedInUse.FirstOrDefault() is { } name ? $"the name '{name}' is reserved" : null;
    }
}
