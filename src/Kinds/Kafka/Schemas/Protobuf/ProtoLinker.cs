using Google.Protobuf.Reflection;
using static Quorate.Kafka.Schemas.Protobuf.ProtoFile;

namespace Quorate.Kafka.Schemas.Protobuf;

/// <summary>Declares the symbols of a descriptor, resolves its names and applies its options.</summary>
internal sealed class ProtoLinker(ProtoFile file, SchemaMemory? memory)
{
    public const string UnknownSyntax = "the syntax must be proto2 or proto3; editions are not supported";

    // This is protoc's limit.
    private const int MaxNesting = 32;

    private readonly Budget _budget = new("schema", memory, MaxNesting);

    public static ProtoFile Link(
        FileDescriptorProto proto, List<PendingOption> pending, Func<string, ProtoFile?> import,
        SchemaMemory? memory = null)
    {
        if (proto.Syntax is not ("" or "proto2" or "proto3")) { throw Invalid("its syntax", UnknownSyntax); }
        var file = new ProtoFile(proto);
        var linker = new ProtoLinker(file, memory);
        linker.Import(import);
        linker.DeclareFile();
        foreach (ProtoField field in file.Declared.OfType<ProtoField>()) { linker.Resolve(field); }
        var options = new ProtoOptions(file, linker._budget);
        pending.ForEach(options.Apply);
        ProtoRules.Check(file, linker._budget);
        return file;
    }

    private void Import(Func<string, ProtoFile?> import)
    {
        Dictionary<string, ProtoFile> visible = [];
        HashSet<int> exported = [.. file.Proto.PublicDependency];
        HashSet<string> seen = [];
        foreach ((int index, string path) in file.Proto.Dependency.Index())
        {
            if (!seen.Add(path)) { throw Invalid($"the import '{path}'", "it is listed twice"); }
            ProtoFile imported = visible[path] = import(path)
                ?? throw Invalid($"the import '{path}'", "no reference has this name, and the registry reads no files");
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
            throw Invalid(symbol.FullName, "the name is already defined");
        }
    }

    private void AddExtension(ProtoField field)
    {
        if (!file.Extensions.TryAdd((_budget.Pay(field.Proto.Extendee[1..]), field.Proto.Number), field))
        {
            throw Invalid(field.FullName, $"another extension has the number {field.Proto.Number}");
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

    private static string Member(ProtoSymbol owner, string name) =>
        Names.CheckedPath(Names.Join(owner.FullName, Names.Checked(name)));

    private void DeclareFile()
    {
        FileDescriptorProto proto = file.Proto;
        for (string package = proto.Package; package.Length > 0; package = Names.Parent(package))
        {
            Declare(new ProtoPackage(Names.CheckedPath(package), file));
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
                method.InputType = MessageName(method.InputType, user);
                method.OutputType = MessageName(method.OutputType, user);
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
                throw Invalid(field.FullName, $"another field has the number {proto.Number}");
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

    private ProtoSymbol FindType(string name, ProtoSymbol user) =>
        file.Resolve(name, Names.Parent(user.FullName), _budget) is { } type and (ProtoMessage or ProtoEnum)
            ? type
            : throw Invalid(user.FullName, $"the type '{name}' is defined neither in this file nor in its imports");

    private string MessageName(string name, ProtoSymbol user) => FindType(name, user) is ProtoMessage type
        ? _budget.Pay($".{type.FullName}")
        : throw Invalid(user.FullName, $"'{name}' is not a message");

    private void Resolve(ProtoField field)
    {
        FieldDescriptorProto proto = field.Proto;
        if (proto.HasExtendee)
        {
            proto.Extendee = MessageName(proto.Extendee, field);
            AddExtension(field);
        }

        if (proto.HasType && ProtoParser.Scalars.Values.Contains(proto.Type)) { return; }
        ProtoSymbol type = FindType(proto.TypeName, field);
        (field.Message, field.Enum) = (type as ProtoMessage, type as ProtoEnum);
        proto.TypeName = _budget.Pay($".{type.FullName}");
        if (type is ProtoEnum) { proto.Type = FieldKind.Enum; }
        else if (proto.Type != FieldKind.Group) { proto.Type = FieldKind.Message; }
    }
}
