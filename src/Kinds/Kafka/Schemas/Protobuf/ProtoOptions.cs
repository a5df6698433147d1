using System.Globalization;
using Google.Protobuf;
using Google.Protobuf.Reflection;

namespace Quorate.Kafka.Schemas.Protobuf;

/// <summary>An option as written: a constant or a message. The name of an extension is in parentheses.</summary>
internal sealed record ProtoOption(string Name, ProtoToken Value, List<ProtoOption>? Fields);

/// <summary>An option that waits until the types are known. The target of a default is the field itself.</summary>
internal sealed record PendingOption(IMessage Target, string Scope, ProtoOption Option);

/// <summary>Converts options and defaults between their text and their form in a descriptor.</summary>
internal sealed class ProtoOptions(ProtoFile file, Budget budget)
{
    // This is low enough that an option which was accepted in one notation parses in the other too.
    private const int MaxDepth = 32;

    public static string DefaultText(ProtoField field) => field.Proto.Type switch
    {
        FieldKind.String => ProtoLexer.Quote(field.Proto.DefaultValue),
        FieldKind.Bytes => Text(field, new ProtoLexer($"\"{field.Proto.DefaultValue}\"").Next().Bytes!),
        _ => Text(field, Constant(field, new(field.Proto.DefaultValue, 1))),
    };

    public void Apply(PendingOption pending)
    {
        try { Set(pending); }
        catch (SchemaException error)
        {
            // This throws again if the budget was the reason.
            budget.Spend();

            // The options in descriptor.proto have changed their types between the versions of Protobuf.
            if (file.Proto.Package != "google.protobuf") { file.Flaws.Add(error.Message, pending.Option.Name); }
        }
    }

    /// <summary>Returns each option as "name = value".</summary>
    public IEnumerable<string> Print(IMessage? options, string scope)
    {
        if (options is null) { return []; }
        byte[] bytes = options.ToByteArray();
        budget.Spend(bytes.Length / 8);
        return Print(ProtoValues.Read(file, TypeOf(options), new(bytes), budget), scope, isNested: false);
    }

    private static ProtoMessage TypeOf(IMessage options) => WellKnownFiles.Message(options.Descriptor.Name);

    private static object Constant(ProtoField field, ProtoToken token) => field.Proto.Type switch
    {
        FieldKind.Message or FieldKind.Group => throw token.Invalid($"{field.FullName} cannot take a constant"),
        FieldKind.String => token.AsString(),
        FieldKind.Bytes => token.Bytes ?? throw token.Expected("a string"),
        FieldKind.Bool => bool.TryParse(token.Text, out bool flag) ? flag : throw token.Expected("true or false"),
        FieldKind.Float => (float)token.AsReal(),
        FieldKind.Double => token.AsReal(),
        FieldKind.Enum when field.Enum!.NumberOf.TryGetValue(token.Text, out int number) => (Int128)number,
        FieldKind.Enum when !field.File.IsProto3 || token.Text is not ['-' or (>= '0' and <= '9'), ..] =>
            throw token.Expected($"a value of {field.TypeName}"),

        // Java has no unsigned integers, so Confluent's client writes the large ones as negative numbers.
        FieldKind.Uint32 or FieldKind.Fixed32 => token.AsInteger(int.MinValue, uint.MaxValue) & uint.MaxValue,
        FieldKind.Uint64 or FieldKind.Fixed64 => token.AsInteger(long.MinValue, ulong.MaxValue) & ulong.MaxValue,
        FieldKind.Int64 or FieldKind.Sint64 or FieldKind.Sfixed64 => token.AsInteger(long.MinValue, long.MaxValue),
        _ => token.AsInteger(int.MinValue, int.MaxValue),
    };

    private static string Text(ProtoField field, object value) => value switch
    {
        string text => ProtoLexer.Quote(text),
        byte[] bytes => $"\"{ProtoLexer.Escape(bytes)}\"",
        0f or 0d when double.IsNegative(Convert.ToDouble(value, CultureInfo.InvariantCulture)) => "-0.0",
        Int128 number when field.Enum?.NameOf.GetValueOrDefault((int)number) is { } name => name,
        _ => Convert.ToString(value, CultureInfo.InvariantCulture)!.ToLowerInvariant()
            .Replace("infinity", "inf", StringComparison.Ordinal),
    };

    private static void Write(CodedOutputStream output, ProtoField field, object value)
    {
        output.WriteTag(field.Proto.Number, field.Wire);
        switch (value)
        {
            case byte[] group when field.Wire == WireType.StartGroup:
                // The stream has no other public way to write bytes without their length.
                foreach (byte one in group) { output.WriteRawTag(one); }
                output.WriteTag(field.Proto.Number, WireType.EndGroup);
                break;
            case byte[] bytes: output.WriteBytes(ByteString.CopyFrom(bytes)); break;
            case string text: output.WriteString(text); break;
            case bool flag: output.WriteBool(flag); break;
            case float real: output.WriteFloat(real); break;
            case double real: output.WriteDouble(real); break;
            case Int128 number when field.Wire == WireType.Fixed32: output.WriteFixed32((uint)number); break;
            case Int128 number when field.Wire == WireType.Fixed64: output.WriteFixed64((ulong)number); break;
            case Int128 number when field.Proto.Type is FieldKind.Sint32 or FieldKind.Sint64:
                output.WriteSInt64((long)number);
                break;
            default: output.WriteUInt64((ulong)(Int128)value); break;
        }
    }

    private void Set(PendingOption pending)
    {
        string scope = budget.Pay(Names.Join(file.Proto.Package, pending.Scope).TrimEnd('.'));
        ProtoToken value = pending.Option.Value;
        if (pending.Target is not FieldDescriptorProto proto)
        {
            pending.Target.MergeFrom(Encode(TypeOf(pending.Target), [pending.Option], scope, 0));
            if (pending is { Target: MessageOptions, Option.Name: "map_entry" }
                && file.Symbols.GetValueOrDefault(scope) is ProtoMessage entry && entry.File == file)
            {
                entry.IsSpelledOut = true;
            }
        }
        else if (pending.Option.Name == "json_name") { proto.JsonName = value.AsString(); }
        else if (file.Symbols.GetValueOrDefault(Names.Join(scope, proto.Name)) is ProtoField field)
        {
            proto.DefaultValue = Constant(field, value) switch
            {
                string text => text,
                byte[] bytes => ProtoLexer.Escape(bytes),
                var other => Text(field, other),
            };
        }
    }

    private byte[] Encode(ProtoMessage type, List<ProtoOption> options, string scope, int depth)
    {
        using var buffer = new MemoryStream();
        using var output = new CodedOutputStream(buffer, bufferSize: 64);
        foreach (ProtoOption option in options)
        {
            if (depth > MaxDepth) { throw option.Value.Invalid("the option is nested too deeply"); }
            ProtoField field = FindField(type, budget.Pay(option.Name), scope) ?? throw option.Value.Invalid(
                $"{type.FullName} has no option '{option.Name}' in this file or its imports");
            Write(output, field, option.Fields is null ? Constant(field, option.Value) : Encode(
                field.Message ?? throw option.Value.Expected("a constant"), option.Fields, scope, depth + 1));
        }

        output.Flush();
        return buffer.ToArray();
    }

    private ProtoField? FindField(ProtoMessage type, string name, string scope)
    {
        if (name is ['(', .. var path, ')'])
        {
            return file.Resolve(path, scope, budget, isType: false) is ProtoField extension
                && extension.Proto.Extendee == $".{type.FullName}" ? extension : null;
        }

        // A group goes by the name of its type.
        if (type.Nested.ContainsKey(name)) { name = name.ToLowerInvariant(); }
        return type.File.Symbols.GetValueOrDefault(budget.Pay($"{type.FullName}.{name}"))
            is ProtoField { Proto.HasExtendee: false } field ? field : null;
    }

    private IEnumerable<string> Print(ProtoValues values, string scope, bool isNested)
    {
        foreach ((ProtoField field, List<object> items) in values.Fields.Values)
        {
            string name = isNested && field.Wire == WireType.StartGroup ? field.Message!.Proto.Name : field.Proto.Name;
            if (field.Proto.HasExtendee)
            {
                bool isHidden = file.Resolve(field.FullName, scope, budget, isType: false) != field;
                name = isHidden ? $".{field.FullName}" : field.FullName;
                name = isNested ? $"[{name}]" : $"({name})";
            }

            string[] texts =
            [
                .. items.Select(item => budget.Pay(item is ProtoValues message
                    ? $"{{ {string.Join(", ", Print(message, scope, isNested: true))} }}"
                    : Text(field, item))),
            ];
            if (!isNested)
            {
                foreach (string text in texts) { yield return budget.Pay($"{name} = {text}"); }
            }
            else { yield return $"{name}: {(field.IsRepeated ? $"[{string.Join(", ", texts)}]" : texts[0])}"; }
        }
    }
}
