using Quorate.Redis.Machine.Lua;

namespace Quorate.Redis.Machine;

/// <summary>A script with all that a call must know about its source.</summary>
/// <param name="Chunk">The code.</param>
/// <param name="Length">The bytes of the source.</param>
/// <param name="HasHeader">True if it begins with a <see cref="ScriptHeader"/>.</param>
/// <param name="Flags">The flags in that header.</param>
internal sealed record CompiledScript(LuaChunk Chunk, int Length, bool HasHeader = false, ScriptFlags Flags = default);

/// <summary>
/// Compiled scripts by their hashes. Several interpreters may share them, on any thread. No result depends on this
/// cache: a missing script is compiled again.
/// </summary>
public sealed class CompiledScripts
{
    private const int MaxScripts = 1000;
    private const long MaxSourceBytes = 16 * 1024 * 1024;

    private readonly Dictionary<string, CompiledScript> _scripts = new(StringComparer.Ordinal);
    private long _sourceBytes;

    internal CompiledScript? Find(string hash)
    {
        lock (_scripts) { return _scripts.GetValueOrDefault(hash); }
    }

    internal CompiledScript Add(string hash, CompiledScript script)
    {
        lock (_scripts)
        {
            _sourceBytes += script.Length;
            if (_scripts.Count >= MaxScripts || _sourceBytes > MaxSourceBytes)
            {
                _scripts.Clear();
                _sourceBytes = script.Length;
            }

            return _scripts[hash] = script;
        }
    }
}
