using System.Collections.Immutable;
using System.IO.Compression;
using System.Reflection.Metadata;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Quorate.Simulation.Tests.Planted;

/// <summary>The source files of the product. The symbols of each built assembly list them, wherever they lie.</summary>
internal static class ProductFiles
{
    public static readonly CSharpParseOptions Parsing = new(LanguageVersion.Latest);

    private static readonly Guid EmbeddedSource = new("0E8A571B-6926-466E-B4AD-8AB04611F5FE");
    private static readonly Guid CompilerOptions = new("B5FEEC05-8CD0-4A83-96DA-466284BB4BD8");

    private static readonly ImmutableDictionary<string, ImmutableArray<SyntaxTree>> Projects = Directory
        .EnumerateFiles(AppContext.BaseDirectory, "Quorate.*.pdb")
        .Where(static path => !path.EndsWith(".Tests.pdb", StringComparison.Ordinal))
        .ToImmutableDictionary(static path => Path.GetFileNameWithoutExtension(path), Parse);

    /// <summary>All methods, constructors and properties, by the names of their type and their own.</summary>
    public static ILookup<string, (string Project, SyntaxNode Node)> Members { get; } = (
        from project in Projects
        from file in project.Value
        from type in file.GetRoot().DescendantNodes(MayHoldTypes).OfType<TypeDeclarationSyntax>()
        from member in type.Members
        select (Name: $"{type.Identifier.Text}.{NameOf(member)}", Place: (project.Key, (SyntaxNode)member)))
        .ToLookup(static found => found.Name, static found => found.Place);

    /// <summary>The files of a project, including those that its build wrote.</summary>
    public static ImmutableArray<SyntaxTree> Of(string project) => Projects[project];

    /// <summary>True if a project was built with checked arithmetic.</summary>
    public static bool IsChecked(string project)
    {
        string symbols = Path.Combine(AppContext.BaseDirectory, project + ".pdb");
        using var provider = MetadataReaderProvider.FromPortablePdbStream(File.OpenRead(symbols));
        byte[] options = FindBlob(provider.GetMetadataReader(), EntityHandle.ModuleDefinition, CompilerOptions)!;
        return options.AsSpan().IndexOf("\0checked\0True"u8) >= 0;
    }

    private static ImmutableArray<SyntaxTree> Parse(string symbols)
    {
        using var provider = MetadataReaderProvider.FromPortablePdbStream(File.OpenRead(symbols));
        MetadataReader reader = provider.GetMetadataReader();
        return
        [
            .. from document in reader.Documents
               let path = reader.GetString(reader.GetDocument(document).Name)
               let text = File.Exists(path) ? File.ReadAllText(path) : ReadEmbedded(reader, document)
               where text is not null
               select CSharpSyntaxTree.ParseText(text, Parsing, path),
        ];
    }

    // The output of source generators is only in the symbols. A number other than 0 precedes compressed text.
    private static string? ReadEmbedded(MetadataReader reader, DocumentHandle document)
    {
        if (FindBlob(reader, document, EmbeddedSource) is not { } blob) { return null; }
        var bytes = new MemoryStream(blob, sizeof(int), blob.Length - sizeof(int));
        using var text = new StreamReader(
            BitConverter.ToInt32(blob) == 0 ? bytes : new DeflateStream(bytes, CompressionMode.Decompress));
        return text.ReadToEnd();
    }

    private static byte[]? FindBlob(MetadataReader reader, EntityHandle owner, Guid kind) => reader
        .GetCustomDebugInformation(owner).Select(reader.GetCustomDebugInformation)
        .Where(entry => reader.GetGuid(entry.Kind) == kind).Select(entry => reader.GetBlobBytes(entry.Value))
        .FirstOrDefault();

    private static bool MayHoldTypes(SyntaxNode node) =>
        node is CompilationUnitSyntax or BaseNamespaceDeclarationSyntax or TypeDeclarationSyntax;

    private static string? NameOf(MemberDeclarationSyntax member) => member switch
    {
        MethodDeclarationSyntax method => method.Identifier.Text,
        ConstructorDeclarationSyntax constructor => constructor.Identifier.Text,
        PropertyDeclarationSyntax property => property.Identifier.Text,
        _ => null,
    };
}
