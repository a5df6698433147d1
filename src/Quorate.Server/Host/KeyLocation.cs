using Quorate.Node.Encryption;

namespace Quorate.Host;

/// <summary>Keeps key files out of the directories whose copies they would then accompany.</summary>
internal static class KeyLocation
{
    /// <summary>How messages name a data directory.</summary>
    public const string DataDirectory = "the data directory";

    private const int MaxLinks = 40;

    /// <summary>Refuses a key file inside a directory, by its path or after symbolic links are resolved.</summary>
    /// <param name="flag">The flags of the keys, without their last word.</param>
    /// <param name="file">The key file; null or empty if there is none.</param>
    /// <param name="directory">The directory, which need not exist; null or empty if there is none.</param>
    /// <param name="name">How the message names the directory.</param>
    /// <exception cref="MasterKeyException">The file is inside.</exception>
    public static void DemandOutside(string flag, string? file, string? directory, string name = DataDirectory)
    {
        if (string.IsNullOrEmpty(file) || string.IsNullOrEmpty(directory)) { return; }
        if (!IsInside(file, directory) && !IsInside(Resolve(file), Resolve(directory))) { return; }
        throw new MasterKeyException(
            $"{flag}-file {file} is inside {name}, so every copy of that directory would include the key. Keep the "
            + "key on another disk.");
    }

    private static bool IsInside(string file, string directory) => Path.GetFullPath(file).StartsWith(
        Path.GetFullPath(directory + Path.DirectorySeparatorChar), StringComparison.Ordinal);

    // Follows the links in every part of a path. The parts that do not exist stay as they are.
    private static string Resolve(string path)
    {
        int links = 0;
        return Follow(Path.GetFullPath(path));

        string Follow(string part)
        {
            if (Path.GetDirectoryName(part) is not { } parent) { return part; }
            string folder = Follow(parent);
            string full = Path.GetFullPath(Path.Combine(folder, Path.GetFileName(part)));
            return Path.Exists(full) && new FileInfo(full).LinkTarget is { } target && ++links <= MaxLinks
                ? Follow(Path.Combine(folder, target))
                : full;
        }
    }
}
