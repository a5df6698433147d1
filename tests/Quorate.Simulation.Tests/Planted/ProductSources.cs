using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.Emit;
using Microsoft.CodeAnalysis.Text;

namespace Quorate.Simulation.Tests.Planted;

/// <summary>Compiles projects of the product in memory, with bugs.</summary>
internal static class ProductSources
{
    // The frameworks and the packages.
    private static readonly ImmutableArray<MetadataReference> Framework =
    [
        .. ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
            .Where(path => !Path.GetFileName(path).StartsWith("Quorate.", StringComparison.Ordinal))
            .Select(path => MetadataReference.CreateFromFile(path)),
    ];

    private static readonly ConcurrentDictionary<string, Lazy<CSharpCompilation>> Unchanged = new();

    /// <summary>A bug's project with the bug in it.</summary>
    /// <exception cref="InvalidOperationException">An edit's text is not there exactly once, or the result does not compile.</exception>
    public static byte[] Compile(PlantedBug bug)
    {
        CSharpCompilation compilation = UnchangedOf(bug.Project);
        foreach ((SyntaxTree before, SyntaxTree after) in Edited(bug)) { compilation = compilation.ReplaceSyntaxTree(before, after); }
        return Emit(compilation, bug.Name);
    }

    /// <summary>What is wrong with a bug's places in the sources; null if they are all there.</summary>
    public static string? Judge(PlantedBug bug)
    {
        try
        {
            _ = Edited(bug).ToList();
            return null;
        }
        catch (Exception problem) when (problem is InvalidOperationException or IOException)
        {
            return problem.Message;
        }
    }

    /// <summary>A project with many bugs in it, none of them active; a bug's number is its place in the list, from 1.</summary>
    /// <param name="project">Its name.</param>
    /// <param name="bugs">All bugs; those of other projects are left out.</param>
    /// <exception cref="InvalidOperationException">An edit's text is not there exactly once, or the result does not compile.</exception>
    public static byte[] Compile(string project, ImmutableArray<PlantedBug> bugs)
    {
        CSharpCompilation compilation = UnchangedOf(project);
        var files = new Dictionary<SyntaxTree, List<(int Number, SyntaxNode Root)>>();
        for (int i = 0; i < bugs.Length; i++)
        {
            if (bugs[i].Project != project) { continue; }
            foreach ((SyntaxTree before, SyntaxTree after) in Edited(bugs[i]))
            {
                if (!files.TryGetValue(before, out var known)) { files.Add(before, known = []); }
                known.Add((i + 1, after.GetRoot()));
            }
        }

        foreach ((SyntaxTree before, List<(int Number, SyntaxNode Root)> edited) in files)
        {
            string merged = PlantedSwitch.Merge(before.GetRoot(), edited).ToFullString();
            compilation = compilation.ReplaceSyntaxTree(before, CSharpSyntaxTree.ParseText(SourceText.From(merged), ProductFiles.Parsing, before.FilePath));
        }

        return Emit(compilation.AddSyntaxTrees(CSharpSyntaxTree.ParseText(PlantedSwitch.Source, ProductFiles.Parsing)), project);
    }

    private static CSharpCompilation UnchangedOf(string project) => Unchanged.GetOrAdd(project, name => new(() => Read(name))).Value;

    private static CSharpCompilation Read(string project) => CSharpCompilation.Create(
        project, ProductFiles.Of(project), [.. Framework, .. OtherProjects(project)],
        new(OutputKind.DynamicallyLinkedLibrary, optimizationLevel: OptimizationLevel.Release, allowUnsafe: true,
            checkOverflow: ProductFiles.IsChecked(project), nullableContextOptions: NullableContextOptions.Enable));

    /// <summary>Finds the text that an edit replaces.</summary>
    /// <exception cref="InvalidOperationException">The member does not have that text exactly once.</exception>
    public static (string Project, SyntaxTree File, TextSpan Span) Locate(PlantedBug bug, Edit edit)
    {
        const StringSplitOptions Trimmed = StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries;
        string pattern = string.Join(@"\s*\n\s*", edit.Before.Split('\n', Trimmed).Select(Regex.Escape));
        (string, SyntaxTree, TextSpan)[] found =
        [
            .. from member in ProductFiles.Members[edit.Member]
               from match in Regex.Matches(member.Node.ToFullString(), pattern)
               let span = new TextSpan(member.Node.FullSpan.Start + match.Index, match.Length)
               select (member.Project, member.Node.SyntaxTree, span),
        ];
        return found.Length == 1 ? found[0]
            : throw Outdated(bug.Name, $"its text occurs {found.Length} times in {edit.Member}: {edit.Before}");
    }

    private static IEnumerable<(SyntaxTree Before, SyntaxTree After)> Edited(PlantedBug bug) =>
        from edit in bug.Edits
        let place = Locate(bug, edit)
        orderby place.Span.Start
        group new TextChange(place.Span, edit.After) by place.File into changes
        select (changes.Key, changes.Key.WithChangedText(changes.Key.GetText().WithChanges(changes)));

    private static byte[] Emit(CSharpCompilation compilation, string what)
    {
        using var image = new MemoryStream();
        EmitResult result = compilation.Emit(image);
        string[] errors = [.. result.Diagnostics.Where(d => d.Severity == DiagnosticSeverity.Error).Take(5).Select(d => d.ToString())];
        return errors.Length == 0 ? image.ToArray() : throw Outdated(what, $"it does not compile: {string.Join('\n', errors)}");
    }

    private static IEnumerable<MetadataReference> OtherProjects(string project) => Directory
        .EnumerateFiles(AppContext.BaseDirectory, "Quorate.*.dll")
        .Where(path => Path.GetFileNameWithoutExtension(path) != project && !path.EndsWith(".Tests.dll", StringComparison.Ordinal))
        .Select(path => MetadataReference.CreateFromFile(path));

    private static InvalidOperationException Outdated(string what, string problem) => new($"update the plant '{what}': {problem}");
}
