using System.Text;
using Google.Protobuf;
using Google.Protobuf.Reflection;

namespace Quorate.Kafka.Schemas.Protobuf;

/// <summary>How a file is printed.</summary>
[Flags]
internal enum ProtoStyle
{
    /// <summary>The canonical form, in which messages keep the indexes that protoc gives them.</summary>
    None = 0,

    /// <summary>The normalized form.</summary>
    Sorted = 1,

    /// <summary>A reader that counts the declarations in the text gets the indexes of the file's sender.</summary>
    SenderIndexes = 2,

    /// <summary>Nothing depends on the indexes of map entries and groups.</summary>
    Outline = 4,

    /// <summary>Extensions are omitted, and so are custom options except Confluent's.</summary>
    NoExtensions = 8,
}

/// <summary>Writes .proto text in the layout of Confluent's registry.</summary>
internal sealed class ProtoPrinter(ProtoFile file, Budget budget, ProtoStyle style)
{
    private readonly bool _sorts = style.HasFlag(ProtoStyle.Sorted);
    private readonly bool _hasExtensions = !style.HasFlag(ProtoStyle.NoExtensions);
    private readonly StringBuilder _text = new();
    private readonly ProtoOptions _options = new(file, budget);
    private string _scope = file.Proto.Package;
    private int _indent;
    private bool _startsSection;

    public static string Print(ProtoFile file, ProtoStyle style, SchemaMemory memory) =>
        memory.Borrow(new ProtoPrinter(file, new("schema", memory), style).WriteFile);

    private static string Range(int first, int last, int max) =>
        first == last ? $"{first}" : last == max ? $"{first} to max" : $"{first} to {last}";

    private static string Brackets(IEnumerable<string> options) =>
        string.Join(", ", options) is { Length: > 0 } text ? $" [{text}]" : "";

    private static bool IsKeyword(string word) => ProtoParser.Scalars.ContainsKey(word)
        || word is "optional" or "required" or "repeated" or "group" or "message" or "enum" or "oneof" or "option"
            or "reserved" or "extend" or "extensions" or "stream";

    private IEnumerable<T> Sorted<T>(IEnumerable<T> items, Func<T, int> key) => _sorts ? items.OrderBy(key) : items;

    private IEnumerable<T> Sorted<T>(IEnumerable<T> items, Func<T, string> key) =>
        _sorts ? items.OrderBy(key, StringComparer.Ordinal) : items;

    private IEnumerable<string> Options(IMessage? options) =>
        Sorted(_options.Print(options, _scope).Where(IsShown), static one => one.Split(' ', 2)[0]);

    // An edition is printed as proto2, which has no features.
    private bool IsShown(string option) => option[0] == '('
        ? _hasExtensions || option.StartsWith("(confluent.", StringComparison.Ordinal)
        : !file.IsEdition || !option.StartsWith("features ", StringComparison.Ordinal);

    private void Line(string line)
    {
        if (_startsSection && _text[^2] != '{') { _text.Append('\n'); }
        _startsSection = false;
        Budget.CheckLength(_text.Append(' ', 2 * _indent).Append(line).Append('\n').Length);
    }

    private void Section<T>(IEnumerable<T> items, Action<T> write)
    {
        _startsSection = true;
        foreach (T item in items) { write(item); }
    }

    private void Block(string head, Action writeBody)
    {
        Line($"{head} {{");
        int start = _text.Length;
        _indent++;
        writeBody();
        _indent--;
        _startsSection = false;
        if (_text.Length > start) { Line("}"); }
        else { _text.Remove(start - 1, 1).Append("}\n"); }
    }

    private void WriteOptions(IMessage? options) => Section(Options(options), option => Line($"option {option};"));

    // The canonical form has the name that people write: the shortest within the package, and the full one outside.
    private string TypeName(string absolute, string? scope = null)
    {
        if (_sorts) { return absolute; }
        ProtoSymbol type = file.Symbols[absolute[1..]];
        string[] parts = type.FullName.Split('.');
        for (int first = type.File.Proto.Package == file.Proto.Package ? parts.Length - 1 : 0; first >= 0; first--)
        {
            string name = budget.Pay(string.Join('.', parts[first..]));
            if (!IsKeyword(parts[first]) && file.Resolve(name, scope ?? _scope, budget) == type) { return name; }
        }

        return absolute;
    }

    private string TypeName(ProtoField field) => field is { Message: null, Enum: null }
        ? field.TypeName
        : TypeName(field.Proto.TypeName, Names.Parent(field.FullName));

    private string WriteFile()
    {
        FileDescriptorProto proto = file.Proto;
        Line($"syntax = \"{(file.IsProto3 ? "proto3" : "proto2")}\";");
        if (proto.Package.Length > 0) { Line($"package {proto.Package};"); }
        IEnumerable<string> imports = proto.Dependency.Select((path, index) =>
            (proto.PublicDependency.Contains(index) ? "public " : proto.WeakDependency.Contains(index) ? "weak " : "")
            + ProtoLexer.Quote(path));
        Section(Sorted(imports, static one => one), import => Line($"import {import};"));
        WriteOptions(proto.Options);
        WriteMembers(file.Root);
        Section(proto.Service, service => Block($"service {service.Name}", () =>
        {
            WriteOptions(service.Options);
            Section(service.Method, WriteMethod);
        }));
        return _text.ToString();
    }

    private void WriteMethod(MethodDescriptorProto method)
    {
        string head = $"rpc {method.Name} ({(method.ClientStreaming ? "stream " : "")}{TypeName(method.InputType)})"
            + $" returns ({(method.ServerStreaming ? "stream " : "")}{TypeName(method.OutputType)})";
        if (Options(method.Options).Any()) { Block(head, () => WriteOptions(method.Options)); }
        else { Line($"{head};"); }
    }

    private void WriteMessage(string head, ProtoMessage message) => Block(head, () =>
    {
        (string outer, _scope) = (_scope, message.FullName);
        DescriptorProto proto = message.Proto;
        WriteReserved(proto.ReservedRange.Select(r => (r.Start, r.End - 1)), ProtoField.MaxNumber, proto.ReservedName);
        WriteOptions(proto.Options);
        WriteMembers(message);
        _scope = outer;
    });

    private void WriteReserved(IEnumerable<(int First, int Last)> ranges, int max, IEnumerable<string> names) =>
        Section(
            Sorted(ranges, static one => one.First).Select(one => Range(one.First, one.Last, max))
                .Concat(Sorted(names, static name => name).Select(ProtoLexer.Quote)),
            reserved => Line($"reserved {reserved};"));

    private void WriteMembers(ProtoMessage owner)
    {
        // Confluent's Java client counts only the messages in the text, so entries that the sender has counted before
        // another message must stay there. An empty message stands for a group, which cannot be spelled out.
        bool keepsIndexes = style.HasFlag(ProtoStyle.SenderIndexes), isOutline = style.HasFlag(ProtoStyle.Outline);
        bool spellsOut = (keepsIndexes || !_sorts) && owner.Nested.Values
            .SkipWhile(one => !(keepsIndexes ? one.IsMapEntry && one.IsCounted : one.IsSpelledOut))
            .Any(static one => !one.IsMapEntry);
        HashSet<ProtoMessage> replaced =
        [
            .. owner.Nested.Values.Reverse().SkipWhile(static one => !one.IsOrdinary)
                .Where(one => keepsIndexes && one.IsGroup && one.IsCounted),
        ];
        HashSet<ProtoMessage?> inline =
            [.. owner.Fields.Values.Concat(owner.Extensions).Where(IsInline).Select(static one => one.Message)];
        var unwritten = new Queue<ProtoMessage>(owner.Nested.Values);
        ProtoField[] fields = [.. Sorted(owner.Fields.Values, static one => one.Proto.Number)];

        Section(fields.Where(static one => one.Oneof is null), field =>
        {
            WriteMessagesBefore([field]);
            WriteField(field, IsInline(field));
        });
        Section(fields.Where(static one => one.Oneof is not null).GroupBy(static one => one.Proto.OneofIndex), oneof =>
            WriteFields($"oneof {owner.Proto.OneofDecl[oneof.Key].Name}", owner.Proto.OneofDecl[oneof.Key], oneof));
        Section(Sorted(owner.Proto.ExtensionRange.Where(_ => _hasExtensions), static one => one.Start), one =>
            Line($"extensions {Range(one.Start, one.End - 1, ProtoField.MaxNumber)}{Brackets(Options(one.Options))};"));
        Section(owner.Extensions.Where(_ => _hasExtensions).GroupBy(static one => one.Proto.Extendee), extension =>
            WriteFields($"extend {TypeName(extension.Key)}", null, extension));
        Section(unwritten, WriteNested);
        foreach (EnumDescriptorProto type in owner.Proto.EnumType) { WriteEnum(type); }

        bool IsInline(ProtoField field) => field.Proto.Type == FieldKind.Group
            || (field.IsMap && (!spellsOut || (keepsIndexes && !field.Message!.IsCounted))
                && field.Message!.Proto.Name == ProtoField.EntryName(field.Proto.Name));

        void WriteNested(ProtoMessage message)
        {
            string head = $"message {message.Proto.Name}";
            if (replaced.Contains(message)) { Line($"{head}{ProtoMessage.PlaceholderSuffix} {{}}"); }
            if (!inline.Contains(message) && !(isOutline && message.IsPlaceholder)) { WriteMessage(head, message); }
        }

        // A map or a group declares a message, so the messages with lower indexes must come first.
        void WriteMessagesBefore(IEnumerable<ProtoField> next)
        {
            if (isOutline) { return; }
            for (int count = next.Count(IsInline); count > 0 && unwritten.TryDequeue(out ProtoMessage? message);)
            {
                if (inline.Contains(message)) { count--; }
                WriteNested(message);
            }
        }

        void WriteFields(string head, OneofDescriptorProto? oneof, IEnumerable<ProtoField> members)
        {
            WriteMessagesBefore(members);
            Block(head, () =>
            {
                WriteOptions(oneof?.Options);
                Section(members, field => WriteField(field, IsInline(field)));
            });
        }
    }

    private void WriteField(ProtoField field, bool isInline)
    {
        FieldDescriptorProto proto = field.Proto;
        List<string> options = [.. Options(proto.Options)];
        if (proto.HasDefaultValue) { options.Add($"default = {ProtoOptions.DefaultText(field)}"); }
        if (proto.HasJsonName && proto.JsonName != ProtoField.CamelCase(proto.Name))
        {
            options.Add($"json_name = {ProtoLexer.Quote(proto.JsonName)}");
        }

        string label = field.HasLabel ? $"{proto.Label} ".ToLowerInvariant() : "";
        string tail = $"= {proto.Number}{Brackets(options)}";
        if (!isInline) { Line($"{label}{TypeName(field)} {proto.Name} {tail};"); }
        else if (field.Message is { IsMapEntry: true, Fields: var entry })
        {
            Line($"map<{TypeName(entry[1])}, {TypeName(entry[2])}> {proto.Name} {tail};");
        }
        else { WriteMessage($"{label}group {field.Message!.Proto.Name} {tail}", field.Message); }
    }

    private void WriteEnum(EnumDescriptorProto type) => Block($"enum {type.Name}", () =>
    {
        WriteReserved(type.ReservedRange.Select(static one => (one.Start, one.End)), int.MaxValue, type.ReservedName);
        foreach (string option in Options(type.Options)) { Line($"option {option};"); }

        // The first value is the default, so it stays first.
        foreach (EnumValueDescriptorProto value in Sorted(type.Value.Skip(1), one => one.Number).Prepend(type.Value[0]))
        {
            Line($"{value.Name} = {value.Number}{Brackets(Options(value.Options))};");
        }
    });
}
