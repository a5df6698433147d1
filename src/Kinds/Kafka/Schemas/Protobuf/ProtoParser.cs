using System.Collections.Frozen;
using System.Text;
using Google.Protobuf;
using Google.Protobuf.Collections;
using Google.Protobuf.Reflection;

namespace Quorate.Kafka.Schemas.Protobuf;

/// <summary>Parses the grammar of Protobuf into a descriptor, and hands that to the linker.</summary>
internal sealed class ProtoParser
{
    public static readonly FrozenDictionary<string, FieldKind> Scalars = Enum.GetValues<FieldKind>()
        .Except([FieldKind.Message, FieldKind.Enum, FieldKind.Group])
        .ToFrozenDictionary(static kind => kind.ToString().ToLowerInvariant());

    // Confluent's registry gives every file this name.
    private readonly FileDescriptorProto _file = new() { Name = "default" };
    private readonly Budget _budget;
    private readonly Flaws _flaws;
    private readonly List<PendingOption> _options = [];
    private readonly ProtoLexer _lexer;
    private ProtoToken _token;
    private ProtoToken _following;

    // The enclosing messages, without the package, which may be declared later.
    private string _scope = "";

    private ProtoParser(string text, SchemaMemory? memory)
    {
        _budget = new("schema", memory);
        _flaws = new(_budget);
        _lexer = new(text);
        _token = _lexer.Next();
        _following = _lexer.Next();
    }

    private bool IsProto3 => _file.Syntax == "proto3";

    public static ProtoFile Parse(
        string text, IReadOnlyDictionary<string, ProtoFile> known, SchemaMemory? memory = null)
    {
        var parser = new ProtoParser(text, memory);
        parser.ReadFile(known);
        return ProtoLinker.Link(new(parser._file, parser._flaws), parser._options, known, memory);
    }

    private ProtoToken Take()
    {
        (ProtoToken taken, _token, _following) = (_token, _following, _lexer.Next());
        return taken;
    }

    private bool Accept(string text)
    {
        if (_token.Text != text) { return false; }
        Take();
        return true;
    }

    private void Expect(string text)
    {
        if (!Accept(text)) { throw _token.Expected($"'{text}'"); }
    }

    private string Word() => _token.Text is [var first, ..] && Names.IsLetter(first)
        ? Take().Text
        : throw _token.Expected("a name");

    private void Tolerate(SchemaException flaw, string key) => _flaws.Add(flaw.Message, key);

    private string Path()
    {
        StringBuilder path = new StringBuilder(Accept(".") ? "." : "").Append(Word());

        // The lexer takes a part that begins with a digit for a number.
        while (_token.Text is ['.', ..]) { path.Append(Accept(".") ? $".{Word()}" : Take().Text); }
        return path.ToString();
    }

    private ProtoToken Constant() => Accept("-") ? new($"-{Take().Text}", _token.Line) : Take();

    private int Integer(int min, int max) => (int)Constant().AsInteger(min, max);

    private void ReadFile(IReadOnlyDictionary<string, ProtoFile> known)
    {
        if (Accept("edition"))
        {
            Expect("=");
            _file.Syntax = Take().AsString() == "2023" ? "editions" : throw _token.Invalid(ProtoLinker.UnknownSyntax);
            Expect(";");
        }
        else if (Accept("syntax"))
        {
            Expect("=");
            _file.Syntax = _token.AsString() is "proto2" or "proto3"
                ? Take().AsString()
                : throw _token.Invalid(ProtoLinker.UnknownSyntax);
            Expect(";");
        }

        while (_token.Text.Length > 0)
        {
            _budget.Spend(Budget.ObjectSteps);
            if (Accept("message")) { _file.MessageType.Add(ReadMessage(Word())); }
            else if (Accept("enum")) { _file.EnumType.Add(ReadEnum()); }
            else if (Accept("service")) { ReadService(); }
            else if (Accept("extend")) { ReadExtend(_file.Extension, _file.MessageType); }
            else
            {
                if (Accept("option")) { ReadOption(_file.Options ??= new()); }
                else if (!_file.HasPackage && Accept("package")) { _file.Package = Path(); }
                else if (Accept("import"))
                {
                    if (Accept("public")) { _file.PublicDependency.Add(_file.Dependency.Count); }
                    else if (Accept("weak")) { _file.WeakDependency.Add(_file.Dependency.Count); }

                    _file.Dependency.Add(Take().AsString());
                }
                else if (_token.Text != ";") { throw _token.Expected("a declaration such as 'message'"); }

                Expect(";");
            }
        }

        // Confluent's registry knows its own options without their import.
        if (_options.Any(static one => one.Option.Name.StartsWith("(confluent.", StringComparison.Ordinal))
            && !_file.Dependency.Any(path => path.EndsWith("meta.proto", StringComparison.Ordinal)
                && known.GetValueOrDefault(path) is { } file && file.PublicImports.Values.Prepend(file)
                    .Any(static one => one.Proto.Package.Split('.')[0] == "confluent")))
        {
            _file.Dependency.Add("confluent/meta.proto");
        }
    }

    private void ReadBlock(Func<IMessage>? options, Action readStatement)
    {
        using Budget.Level level = _budget.Enter();
        Expect("{");
        while (!Accept("}"))
        {
            _budget.Spend(Budget.ObjectSteps);
            if (options is not null && Accept("option"))
            {
                ReadOption(options());
                Expect(";");
            }
            else if (!Accept(";")) { readStatement(); }
        }
    }

    private DescriptorProto ReadMessage(string name)
    {
        var message = new DescriptorProto { Name = name };
        string outer = _scope;
        _scope = _budget.Pay(Names.Join(outer, name));
        ReadBlock(() => message.Options ??= new(), () =>
        {
            if (Accept("message")) { message.NestedType.Add(ReadMessage(Word())); }
            else if (Accept("enum")) { message.EnumType.Add(ReadEnum()); }
            else if (Accept("extend")) { ReadExtend(message.Extension, message.NestedType); }
            else if (Accept("extensions")) { ReadExtensionRanges(message); }
            else if (Accept("reserved"))
            {
                message.ReservedRange.Add(ReadReserved(message.ReservedName, 1, ProtoField.MaxNumber).Select(
                    static one => new DescriptorProto.Types.ReservedRange { Start = one.First, End = one.Last + 1 }));
            }
            else if (Accept("oneof"))
            {
                var oneof = new OneofDescriptorProto { Name = Word() };
                ReadBlock(() => oneof.Options ??= new(), () =>
                    message.Field.Add(ReadField(new() { OneofIndex = message.OneofDecl.Count }, message.NestedType)));
                message.OneofDecl.Add(oneof);
            }
            else { message.Field.Add(ReadField(new(), message.NestedType)); }
        });
        _scope = outer;

        // In a descriptor, each optional field of proto3 has a hidden oneof after the declared ones.
        HashSet<string> taken = [.. message.Field.Select(one => one.Name), .. message.OneofDecl.Select(o => o.Name)];
        foreach (FieldDescriptorProto field in message.Field.Where(static field => field.Proto3Optional))
        {
            string hidden = field.Name.StartsWith('_') ? field.Name : $"_{field.Name}";
            while (!taken.Add(hidden)) { hidden = $"X{hidden}"; }
            field.OneofIndex = message.OneofDecl.Count;
            message.OneofDecl.Add(new OneofDescriptorProto { Name = hidden });
        }

        return message;
    }

    private FieldDescriptorProto ReadField(FieldDescriptorProto field, RepeatedField<DescriptorProto> siblings)
    {
        FieldLabel? label = Accept("optional") ? FieldLabel.Optional
            : Accept("repeated") ? FieldLabel.Repeated
            : Accept("required") ? FieldLabel.Required
            : null;
        bool isMap = _following.Text == "<" && Accept("map");
        if (isMap || field.HasOneofIndex)
        {
            if (label is not null)
            {
                Tolerate(_token.Invalid("a map or a field of a oneof cannot have a label"), key: "extra label");
                label = null;
            }
        }
        else if (label is null && _file.Syntax is ("" or "proto2"))
        {
            Tolerate(_token.Expected("'optional', 'required' or 'repeated'"), key: "missing label");
        }

        field.Label = label ?? (isMap ? FieldLabel.Repeated : FieldLabel.Optional);
        if (IsProto3 && label == FieldLabel.Optional) { field.Proto3Optional = true; }
        if (isMap)
        {
            var entry = new DescriptorProto { Options = new() { MapEntry = true } };
            Expect("<");
            entry.Field.Add(ReadType(new() { Name = "key", Number = 1, Label = FieldLabel.Optional }));
            Expect(",");
            entry.Field.Add(ReadType(new() { Name = "value", Number = 2, Label = FieldLabel.Optional }));
            Expect(">");
            field.Name = Word();
            field.TypeName = entry.Name = ProtoField.EntryName(field.Name);
            siblings.Add(entry);
        }
        else if (Accept("group"))
        {
            (field.Type, field.TypeName) = (FieldKind.Group, Word());
            field.Name = field.TypeName.ToLowerInvariant();
        }
        else { ReadType(field).Name = Word(); }

        Expect("=");
        field.Number = Integer(0, int.MaxValue);
        ReadOptionList(() => _token.Text is "default" or "json_name" ? field : field.Options ??= new());
        if (field.Type == FieldKind.Group) { siblings.Add(ReadMessage(field.TypeName)); }
        else { Expect(";"); }

        return field;
    }

    private FieldDescriptorProto ReadType(FieldDescriptorProto field)
    {
        string name = Path();
        if (Scalars.TryGetValue(name, out FieldKind kind)) { field.Type = kind; }
        else { field.TypeName = name; }

        return field;
    }

    private void ReadExtend(RepeatedField<FieldDescriptorProto> fields, RepeatedField<DescriptorProto> siblings)
    {
        string target = Path();
        ReadBlock(null, () => fields.Add(ReadField(new() { Extendee = _budget.Pay(target) }, siblings)));
    }

    private void ReadExtensionRanges(DescriptorProto message)
    {
        List<(int First, int Last)> ranges = ReadRanges(1, ProtoField.MaxNumber);
        ExtensionRangeOptions? options = null;
        ReadOptionList(() => options ??= new());
        Expect(";");
        message.ExtensionRange.Add(ranges.Select(one =>
            new DescriptorProto.Types.ExtensionRange { Start = one.First, End = one.Last + 1, Options = options }));
    }

    private List<(int First, int Last)> ReadReserved(RepeatedField<string> names, int min, int max)
    {
        List<(int, int)> ranges = [];
        if (_file.Syntax == "editions" && _token.Text is [not ('-' or (>= '0' and <= '9')), ..])
        {
            do { names.Add(Word()); } while (Accept(","));
        }
        else if (_token.Bytes is null) { ranges = ReadRanges(min, max); }
        else
        {
            do { names.Add(Take().AsString()); } while (Accept(","));
        }

        Expect(";");
        return ranges;
    }

    private List<(int First, int Last)> ReadRanges(int min, int max)
    {
        List<(int, int)> ranges = [];
        do
        {
            int first = Integer(min, max);
            ranges.Add((first, !Accept("to") ? first : Accept("max") ? max : Integer(first, max)));
        }
        while (Accept(","));
        return ranges;
    }

    private EnumDescriptorProto ReadEnum()
    {
        var type = new EnumDescriptorProto { Name = Word() };
        ReadBlock(() => type.Options ??= new(), () =>
        {
            if (Accept("reserved"))
            {
                type.ReservedRange.Add(ReadReserved(type.ReservedName, int.MinValue, int.MaxValue).Select(static one =>
                    new EnumDescriptorProto.Types.EnumReservedRange { Start = one.First, End = one.Last }));
                return;
            }

            var value = new EnumValueDescriptorProto { Name = Word() };
            Expect("=");
            value.Number = Integer(int.MinValue, int.MaxValue);
            ReadOptionList(() => value.Options ??= new());
            Expect(";");
            type.Value.Add(value);
        });
        return type;
    }

    private void ReadService()
    {
        var service = new ServiceDescriptorProto { Name = Word() };
        _file.Service.Add(service);
        ReadBlock(() => service.Options ??= new(), () =>
        {
            Expect("rpc");
            var method = new MethodDescriptorProto { Name = Word() };
            service.Method.Add(method);
            Expect("(");
            if (Accept("stream")) { method.ClientStreaming = true; }
            method.InputType = Path();
            Expect(")");
            Expect("returns");
            Expect("(");
            if (Accept("stream")) { method.ServerStreaming = true; }
            method.OutputType = Path();
            Expect(")");
            if (!Accept(";")) { ReadBlock(() => method.Options ??= new(), () => Expect("option")); }
        });
    }

    private void ReadOptionList(Func<IMessage> target)
    {
        if (!Accept("[")) { return; }
        do { ReadOption(target()); } while (Accept(","));
        Expect("]");
    }

    private void ReadOption(IMessage target) =>
        _options.AddRange(ReadAssignment().Select(option => new PendingOption(target, _scope, option)));

    // "a.b = 1" means the same as "a = { b: 1 }".
    private List<ProtoOption> ReadAssignment()
    {
        using Budget.Level level = _budget.Enter();
        ProtoToken start = _token;
        string name = OptionName("(", ")");
        if (Accept(".")) { return [new(name, start, ReadAssignment())]; }
        Expect("=");
        return ReadValues(name);
    }

    private string OptionName(string open, string close)
    {
        _budget.Spend(Budget.ObjectSteps);
        if (!Accept(open)) { return Word(); }
        string name = Path();
        if (Accept("/")) { name = $"{name}/{Path()}"; }
        Expect(close);
        return $"({name})";
    }

    private List<ProtoOption> ReadValues(string name)
    {
        if (!Accept("[")) { return [ReadValue(name)]; }
        List<ProtoOption> values = [];
        while (!Accept("]"))
        {
            if (values.Count > 0) { Expect(","); }
            values.Add(ReadValue(name));
        }

        return values;
    }

    private ProtoOption ReadValue(string name)
    {
        using Budget.Level level = _budget.Enter();
        _budget.Spend(Budget.ObjectSteps);
        ProtoToken start = Constant();
        if (start.Text is not ("{" or "<")) { return new(name, start, null); }
        List<ProtoOption> fields = [];
        while (!Accept(start.Text == "{" ? "}" : ">"))
        {
            string field = OptionName("[", "]");
            Accept(":");
            fields.AddRange(ReadValues(field));
            _ = Accept(",") || Accept(";");
        }

        return new(name, start, fields);
    }
}
