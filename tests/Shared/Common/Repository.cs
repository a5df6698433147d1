using System.Runtime.CompilerServices;

namespace Quorate.Fixtures;

/// <summary>Where the source tree is that these tests were built from.</summary>
internal static class Repository
{
    /// <summary>The folders of src/Kinds.</summary>
    public static IEnumerable<string> Kinds =>
        new DirectoryInfo(Path("src", "Kinds")).EnumerateDirectories().Select(static folder => folder.Name).Order();

    public static string Root { get; } = Find();

    public static string Path(params string[] parts) => System.IO.Path.Combine([Root, .. parts]);

    /// <summary>A path from a folder, with '/' on every system.</summary>
    public static string Relative(string folder, string path) =>
        System.IO.Path.GetRelativePath(folder, path).Replace('\\', '/');

    /// <summary>The source files below a folder, as sorted paths from the root.</summary>
    public static IEnumerable<string> Sources(string folder) =>
        Directory.EnumerateFiles(Path(folder), "*", SearchOption.AllDirectories)
            .Select(static path => Relative(Root, path))
            .Where(static path => System.IO.Path.GetExtension(path) is ".cs" or ".js")
            .Where(static path => !path.Split('/').Any(static part => part is "bin" or "obj"))
            .Order(StringComparer.Ordinal);

    private static string Find([CallerFilePath] string here = "")
    {
        string? directory = System.IO.Path.GetDirectoryName(here);
        while (directory is not null && !File.Exists(System.IO.Path.Combine(directory, "Quorate.slnx")))
        {
            directory = System.IO.Path.GetDirectoryName(directory);
        }

        return directory ?? throw new InvalidOperationException($"no Quorate.slnx above {here}");
    }
}
