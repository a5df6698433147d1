using System.Text.RegularExpressions;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.House.Tests;

/// <summary>
/// The top-level folders of a project form layers, and the files in its root count as one more folder. A file uses a
/// folder if its code names a type or calls an extension method that is declared there.
/// </summary>
public sealed partial class FolderTests
{
    // These have cycles today. Remove a project when it has none left; never add one.
    private static readonly string[] Tangled =
    [
        "Quorate.AspNetCore", "Quorate.Aspire.Hosting", "Quorate.Client", "Quorate.Core",
        "Quorate.DynamoDb.Door", "Quorate.DynamoDb.Machine", "Quorate.Kafka.Door", "Quorate.Kafka.Machine",
        "Quorate.Node", "Quorate.Raft", "Quorate.Redis.Door", "Quorate.Redis.Machine", "Quorate.Replication",
        "Quorate.S3.Door", "Quorate.S3.Machine", "Quorate.Server", "Quorate.Simulation", "Quorate.StateMachines",
        "Quorate.Workflows",
    ];

    private static readonly Dictionary<string, string> Folders = Directory
        .EnumerateFiles(Repository.Path("src"), "*.csproj", SearchOption.AllDirectories)
        .Where(static path => !path.Contains("Quorate.Templates", StringComparison.Ordinal))
        .ToDictionary(static path => Path.GetFileNameWithoutExtension(path), static at => Path.GetDirectoryName(at)!);

    public static TheoryData<string> Projects => [.. Folders.Keys.Except(Tangled).Order(StringComparer.Ordinal)];

    [Theory]
    [MemberData(nameof(Projects))]
    public void No_folders_use_each_other(string project)
    {
        string[] cycles = CyclesIn(project);
        Assert.True(cycles.Length == 0, $"These uses form cycles:\n{string.Join('\n', cycles)}");
    }

    [Fact]
    public void Only_projects_with_cycles_are_exempt() =>
        Assert.DoesNotContain(Tangled, static project => CyclesIn(project).Length == 0);

    [Theory]
    [InlineData("using P.Top; namespace P.Low; class Low(Top top);", true)]
    [InlineData("namespace P.Low; class Low(P.Top.Top top);", true)]
    [InlineData("namespace P.Low; class Low { int N => Top.Top.Count; }", true)]
    [InlineData("namespace P.Top.Below; class Low(Top top);", true)]
    [InlineData("namespace P.Top; class Low { int[] All => [.. Top.All]; }", true)]
    [InlineData("using static P.Top.Top; namespace P.Low; class Low;", true)]
    [InlineData("using T = P.Top.Top; namespace P.Low; class Low(T top);", true)]
    [InlineData("using P.Top; namespace P.Low; class Low { int N => 1.Twice(); }", true)]
    [InlineData("""namespace P.Top; class Low { string S => $"a {Top.Count}"; }""", true)]
    [InlineData("""namespace P.Top; class Low { string S => "Top"; } // Top""", false)]
    [InlineData("namespace P.Top; class Low { int N => other.Top; }", false)]
    [InlineData("namespace P.Low; class Low { int Top => 1; }", false)]
    public void The_check_finds_each_form_of_use(string low, bool isCycle) => Assert.Equal(
        isCycle ? ["Low/Low.cs uses Top in Top", "Mid.cs uses Low in Low", "Top/Deep/Top.cs uses Mid in ."] : [],
        Cycles(
        [
            ("Low/Low.cs", low.Replace("; class", ";\nclass", StringComparison.Ordinal)),
            ("Mid.cs", "using P.Low; using P.Top; using P.Top.Below; namespace P;\npublic record struct Mid(Low L);"),
            ("Top/Deep/Top.cs", "namespace P.Top;\nstatic class Top { Mid M; static int Twice(this int n) => n; }"),
        ]).Select(static use => use.Replace("Twice", "Top", StringComparison.Ordinal)));

    // A new file belongs in a folder, and new state of a replica belongs in one of its parts.
    [Fact]
    public void The_root_of_Replication_and_the_class_Replica_stay_small()
    {
        string root = Folders["Quorate.Replication"];
        Assert.InRange(Directory.GetFiles(root).Length, 1, 15);
        string[] parts = Directory.GetFiles(root, "Replica.*", SearchOption.AllDirectories);
        Assert.InRange(parts.Sum(static path => File.ReadAllLines(path).Length), 1, 1400);
    }

    private static string[] CyclesIn(string project) => Cycles(
        from path in Directory.EnumerateFiles(Folders[project], "*.cs", SearchOption.AllDirectories)
        let file = Repository.Relative(Folders[project], path)
        where file.Split('/')[0] is not ("bin" or "obj")
        select (file, File.ReadAllText(path)));

    // Returns the uses that lie on a cycle.
    private static string[] Cycles(IEnumerable<(string Path, string Text)> sources)
    {
        Source[] files = [.. sources.Select(static source => new Source(source.Path, source.Text))];
        ILookup<string, Source> homes = files
            .SelectMany(static file => file.Declared, static (file, name) => (file, name))
            .ToLookup(static pair => pair.name, static pair => pair.file);
        (Source File, string Name, string To)[] uses =
        [
            .. from file in files
               from use in file.Names
               where !homes[use.Name].Any(home => home.Folder == file.Folder)
               from home in homes[use.Name]
               where file.Reaches(home, use.Qualifier, use.Name)
               select (file, use.Name, home.Folder),
        ];
        ILookup<string, string> arrows = uses.Select(static use => (From: use.File.Folder, use.To)).Distinct()
            .ToLookup(static arrow => arrow.From, static arrow => arrow.To);
        return
        [
            .. uses.Where(use => Leads(use.To, use.File.Folder, []))
                .Select(static use => $"{use.File.Path} uses {use.Name} in {use.To}")
                .Distinct().Order(StringComparer.Ordinal),
        ];

        bool Leads(string from, string to, HashSet<string> seen) =>
            from == to || (seen.Add(from) && arrows[from].Any(next => Leads(next, to, seen)));
    }

    // Comments and literals. Of an interpolated string, the holes are code.
    [GeneratedRegex(""""//.*|/\*[\s\S]*?\*/|\$*"""[\s\S]*?"""|\$?"(\\.|[^"\\\n])*"|'(\\.|[^'\\\n])'"""")]
    private static partial Regex Prose();

    [GeneratedRegex(@"\{[^{}]*\}")]
    private static partial Regex Hole();

    [GeneratedRegex(@"\b(using|namespace) ([\w.]+);")]
    private static partial Regex Directive();

    // Types start in the first column, unless they are nested.
    [GeneratedRegex(
        @"^(?:[a-z]+ )*(?:(?:class|struct|interface|enum|record) (?<name>[A-Z]\w*)|delegate .*?(?<name>\w+)(<.*>)?\()",
        RegexOptions.Multiline)]
    private static partial Regex Type();

    [GeneratedRegex(@"\b(?<name>\w+)(<[\w, ]+>)?\(\s*this \w")]
    private static partial Regex Extension();

    // A name, with the word and the dot before it. Two dots are a range or a spread.
    [GeneratedRegex(@"(?<=(?<qualifier>\w*(?<!\.)\.)?)\b[A-Z]\w*")]
    private static partial Regex Name();

    private sealed class Source
    {
        private readonly string _namespace = "";
        private readonly HashSet<string> _usings = [];
        private readonly string[] _extensions;

        public Source(string path, string text)
        {
            Path = path;
            Folder = path.Split('/') is [var folder, _, ..] ? folder : ".";
            string code = Prose().Replace(text, static prose =>
                prose.Value[0] == '$' ? string.Concat(Hole().Matches(prose.Value)) : " ");
            foreach (Match directive in Directive().Matches(code))
            {
                if (directive.Groups[1].Value == "using") { _usings.Add(directive.Groups[2].Value); }
                else { _namespace = directive.Groups[2].Value; }
            }

            _extensions = [.. Extension().Matches(code).Select(static match => match.Groups["name"].Value)];
            Declared = [.. Type().Matches(code).Select(static match => match.Groups["name"].Value), .. _extensions];
            Names =
            [
                .. Name().Matches(Directive().Replace(code, " "))
                    .Select(static match => (match.Groups["qualifier"].Value, match.Value)),
            ];
        }

        public string Path { get; }

        public string Folder { get; }

        public HashSet<string> Declared { get; }

        public HashSet<(string Qualifier, string Name)> Names { get; }

        /// <summary>True if a name in this file can mean what another file declares under that name.</summary>
        public bool Reaches(Source home, string qualifier, string name)
        {
            bool isVisible = _usings.Contains(home._namespace)
                || $"{_namespace}.".StartsWith($"{home._namespace}.", StringComparison.Ordinal);
            return home._extensions.Contains(name) ? isVisible && qualifier.Length > 0
                : qualifier.Length == 0 ? isVisible
                : $".{home._namespace}.".EndsWith($".{qualifier}", StringComparison.Ordinal);
        }
    }
}
