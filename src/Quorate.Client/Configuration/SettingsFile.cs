using System.Text.Json;
using System.Text.Json.Serialization;
using Quorate.Linked;

namespace Quorate.Client;

/// <summary>Settings as they were read last, as one JSON object.</summary>
internal static class SettingsFile
{
    /// <summary>Null if there is no such file.</summary>
    /// <exception cref="IOException">It cannot be read, or is not what was written.</exception>
    public static Dictionary<string, string?>? Read(string path)
    {
        try
        {
            return new(JsonSerializer.Deserialize(File.ReadAllBytes(path), SettingsJson.Default.DictionaryStringString)!, StringComparer.OrdinalIgnoreCase);
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
        catch (Exception e) when (e is JsonException or ArgumentNullException or UnauthorizedAccessException)
        {
            throw new IOException(
                $"CacheFile '{path}' cannot be read: {e.Message}; delete it, and start while the cluster is "
                + "reachable", e);
        }
    }

    /// <summary>Replaces it in one step: a crash leaves the old one or the new one.</summary>
    /// <exception cref="IOException">It cannot be written.</exception>
    public static void Write(string path, IDictionary<string, string?> settings)
    {
        string next = $"{path}.{Guid.NewGuid():n}.new"; // Another instance on this machine may keep the same file.
        var options = new FileStreamOptions { Mode = FileMode.Create, Access = FileAccess.Write };
        if (!Platform.IsWindows) { options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite; }
        try
        {
            using (var file = new FileStream(next, options))
            {
                JsonSerializer.Serialize(file, new Dictionary<string, string?>(settings), SettingsJson.Default.DictionaryStringString);
                file.Flush(flushToDisk: true); // It is needed most when the power was gone everywhere.
            }

            File.Move(next, path, overwrite: true);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new IOException($"CacheFile '{path}' cannot be written: {e.Message}", e);
        }
    }
}

/// <summary>Reads and writes it without reflection.</summary>
[JsonSerializable(typeof(Dictionary<string, string?>))]
internal sealed partial class SettingsJson : JsonSerializerContext;
