using System.Collections.Immutable;
using System.Reflection.Metadata;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Quorate.Simulation.Tests.Planted;

/// <summary>The source files of the product. The symbols of each built assembly list them, wherever they lie.</summary>
internal static class ProductFiles
{
    public static readonly CSharpParseOptions Parsing = new(LanguageVersion.CSharp14);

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

    // The output of source generators is in no file. A project that needs it cannot be compiled with a bug.
    private static ImmutableArray<SyntaxTree> Parse(string symbols)
    {
        using var provider = MetadataReaderProvider.FromPortablePdbStream(File.OpenRead(symbols));
        MetadataReader reader = provider.GetMetadataReader();
        return
        [
            .. reader.Documents.Select(document => reader.GetString(reader.GetDocument(document).Name))
                .Where(File.Exists)
                .Select(static path => CSharpSyntaxTree.ParseText(File.ReadAllText(path), Parsing, path)),
        ];
    }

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
