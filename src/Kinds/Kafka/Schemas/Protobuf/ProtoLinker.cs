using Google.Protobuf.Reflection;
using static Quorate.Kafka.Schemas.Protobuf.ProtoFile;

namespace Quorate.Kafka.Schemas.Protobuf;

/// <summary>Declares the symbols of a descriptor, resolves its names and applies its options.</summary>
/// <remarks>Confluent's registry stores any text that follows the grammar, so most other faults are flaws.</remarks>
internal sealed class ProtoLinker(ProtoFile file, IReadOnlyDictionary<string, ProtoFile> known, SchemaMemory? memory)
{
    public const string UnknownSyntax = "the file must have the syntax proto2 or proto3, or the edition 2023";

    // This is protoc's limit.
    private const int MaxNesting = 32;

    private readonly Budget _budget = new("schema", memory, MaxNesting);

    public static ProtoFile Link(
        ProtoFile file, List<PendingOption> pending, IReadOnlyDictionary<string, ProtoFile> known,
        SchemaMemory? memory = null)
    {
        if (file.Proto.Syntax is not ("" or "proto2" or "proto3" or "editions"))
        {
            throw Invalid("its syntax", UnknownSyntax);
        }

        var linker = new ProtoLinker(file, known, memory);
        linker.Import();
        linker.DeclareFile();
        foreach (ProtoField field in file.Declared.OfType<ProtoField>()) { linker.Resolve(field); }
        var options = new ProtoOptions(file, linker._budget);
        pending.ForEach(options.Apply);
        ProtoRules.Check(file, linker._budget);
        return file;
    }

    private void Import()
    {
        FileDescriptorProto proto = file.Proto;
        Dictionary<string, ProtoFile> visible = [];
        HashSet<int> exported = [.. proto.PublicDependency], weak = [.. proto.WeakDependency];
        HashSet<string> seen = [];

        // The descriptor keeps only the imports that its readers can load.
        string[] paths = [.. proto.Dependency];
        proto.Dependency.Clear();
        proto.PublicDependency.Clear();
        proto.WeakDependency.Clear();
        foreach ((int index, string path) in paths.Index())
        {
            if (!known.TryGetValue(path, out ProtoFile? imported) || !seen.Add(path))
            {
                file.Tolerate($"the import '{path}'", imported is null
                    ? "no reference has this name, and the registry reads no files"
                    : "it is listed twice");
                continue;
            }

            if (exported.Contains(index)) { proto.PublicDependency.Add(proto.Dependency.Count); }
            if (weak.Contains(index)) { proto.WeakDependency.Add(proto.Dependency.Count); }
            proto.Dependency.Add(path);
            visible[path] = imported;
            foreach ((string name, ProtoFile other) in imported.PublicImports.Prepend(new(path, imported)))
            {
                visible.TryAdd(_budget.Pay(name), other);
                if (exported.Contains(index)) { file.PublicImports.TryAdd(name, other); }
            }
        }

        foreach (ProtoSymbol symbol in visible.Values.Distinct().SelectMany(static one => one.Declared))
        {
            Add(symbol);
            if (symbol is ProtoField { Proto.HasExtendee: true } field) { AddExtension(field); }
        }
    }

    private void Add(ProtoSymbol symbol)
    {
        if (!file.Symbols.TryAdd(_budget.Pay(symbol.FullName), symbol)
            && (symbol, file.Symbols[symbol.FullName]) is not (ProtoPackage, ProtoPackage))
        {
            file.Tolerate(symbol.FullName, "the name is already defined");
        }
    }

    private void AddExtension(ProtoField field)
    {
        if (!file.Extensions.TryAdd((_budget.Pay(field.Proto.Extendee[1..]), field.Proto.Number), field))
        {
            file.Tolerate(field.FullName, $"another extension has the number {field.Proto.Number}");
        }
    }

    private T Declare<T>(T symbol)
        where T : ProtoSymbol
    {
        _budget.Spend(Budget.ObjectSteps);
        Add(symbol);
        file.Declared.Add(symbol);
        return symbol;
    }

    private string Member(ProtoSymbol owner, string name) => Checked(Names.Join(owner.FullName, name), name);

    private string Checked(string fullName, string last)
    {
        if (Names.Flaw(last) is { } flaw) { file.Flaws.Add(SchemaException.Shorten(flaw)); }
        return fullName.Length <= Names.MaxLength
            ? fullName
            : throw new SchemaException($"A name is longer than {Names.MaxLength} characters: {fullName}");
    }

    private void DeclareFile()
    {
        FileDescriptorProto proto = file.Proto;
        for (string package = proto.Package; package.Length > 0; package = Names.Parent(package))
        {
            Declare(new ProtoPackage(Checked(package, Names.Last(package)), file));
        }

        file.Root = new(proto.Package, file, new()
        {
            NestedType = { proto.MessageType },
            EnumType = { proto.EnumType },
            Extension = { proto.Extension },
        });
        DeclareMembers(file.Root);
        foreach (ServiceDescriptorProto service in proto.Service)
        {
            ProtoSymbol owner = Declare(new ProtoSymbol(Member(file.Root, service.Name), file));
            foreach (MethodDescriptorProto method in service.Method)
            {
                ProtoSymbol user = Declare(new ProtoSymbol(Member(owner, method.Name), file));
                method.InputType = AbsoluteName(FindMessage(method.InputType, user));
                method.OutputType = AbsoluteName(FindMessage(method.OutputType, user));
            }
        }
    }

    private void DeclareMembers(ProtoMessage owner)
    {
        using Budget.Level level = _budget.Enter();
        foreach (FieldDescriptorProto proto in owner.Proto.Field)
        {
            proto.ClearExtendee();
            ProtoField field = Declare(new ProtoField(Member(owner, proto.Name), file, proto));
            if (!owner.Fields.TryAdd(proto.Number, field))
            {
                file.Tolerate(field.FullName, $"another field has the number {proto.Number}");
            }
        }

        foreach (FieldDescriptorProto proto in owner.Proto.Extension)
        {
            proto.ClearOneofIndex();
            if (!proto.HasExtendee) { throw Invalid(proto.Name, "the extension names no message"); }
            owner.Extensions.Add(Declare(new ProtoField(Member(owner, proto.Name), file, proto)));
        }

        foreach (OneofDescriptorProto oneof in owner.Proto.OneofDecl)
        {
            Declare(new ProtoSymbol(Member(owner, oneof.Name), file));
        }

        foreach (DescriptorProto proto in owner.Proto.NestedType)
        {
            owner.Nested[proto.Name] = Declare(new ProtoMessage(Member(owner, proto.Name), file, proto));
            DeclareMembers(owner.Nested[proto.Name]);
        }

        foreach (EnumDescriptorProto proto in owner.Proto.EnumType)
        {
            ProtoEnum type = Declare(new ProtoEnum(Member(owner, proto.Name), file, proto));
            foreach (EnumValueDescriptorProto value in proto.Value)
            {
                // As in C++, a value is in the scope that contains its enum.
                Declare(new ProtoSymbol(Member(owner, value.Name), file));
                type.NameOf.TryAdd(value.Number, value.Name);
                type.NumberOf[value.Name] = value.Number;
            }
        }
    }

    private ProtoSymbol FindType(string name, ProtoSymbol user)
    {
        if (file.Resolve(name, Names.Parent(user.FullName), _budget) is { } type and (ProtoMessage or ProtoEnum))
        {
            return type;
        }

        string fullName = name.TrimStart('.');
        file.Flaws.Add(
            Invalid(user.FullName, $"the type '{name}' is defined neither in this file nor in its imports").Message,
            key: fullName);
        foreach ((string path, ProtoFile other) in known)
        {
            ProtoSymbol? found = other.Symbols.GetValueOrDefault(_budget.Pay(fullName))
                ?? other.Symbols.GetValueOrDefault(Names.Join(file.Proto.Package, fullName));
            if (found is not (ProtoMessage or ProtoEnum) || found.File != other) { continue; }
            if (!file.Proto.Dependency.Contains(path)) { file.Proto.Dependency.Add(path); }
            return found;
        }

        // An unknown type is compared by its name.
        _budget.Spend(4 * Budget.ObjectSteps);
        return new ProtoMessage(fullName, new(new(), file.Flaws), new());
    }

    private ProtoMessage FindMessage(string name, ProtoSymbol user) =>
        FindType(name, user) as ProtoMessage ?? throw Invalid(user.FullName, $"'{name}' is not a message");

    private string AbsoluteName(ProtoSymbol type) => _budget.Pay($".{type.FullName}");

    private void Resolve(ProtoField field)
    {
        FieldDescriptorProto proto = field.Proto;
        if (proto.HasExtendee)
        {
            proto.Extendee = AbsoluteName(field.Extendee = FindMessage(proto.Extendee, field));
            AddExtension(field);
        }

        if (proto.HasType && ProtoParser.Scalars.Values.Contains(proto.Type)) { return; }
        ProtoSymbol type = FindType(proto.TypeName, field);
        (field.Message, field.Enum) = (type as ProtoMessage, type as ProtoEnum);
        proto.TypeName = AbsoluteName(type);
        if (type is ProtoEnum) { proto.Type = FieldKind.Enum; }
        else if (proto.Type != FieldKind.Group) { proto.Type = FieldKind.Message; }
        else if (type.File == file) { field.Message!.IsGroup = true; }
    }
}
