using System.Text;
using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Node.Encryption;

namespace Quorate.Simulation;

/// <summary>
/// The keys of one simulated node, which uses the production cipher. An operator rotates the master key before a third
/// of all starts, and removes the old ones after each start that has opened the keys.
/// </summary>
/// <param name="disk">The node's disk.</param>
/// <param name="random">The source of all keys, salts and nonces. Nothing else draws from it.</param>
internal sealed class SimEncryption(SimDisk disk, Prng random)
{
    private readonly List<string> _masters = [];
    private DataKeys? _keys;

    /// <summary>Opens the keys as a server does when it starts, and returns the view of the disk.</summary>
    public IFileSystem Open()
    {
        if (_masters.Count == 0 || random.Chance(1, 3))
        {
            byte[] key = new byte[MasterKey.Length];
            random.Fill(key);
            _masters.Insert(0, Convert.ToBase64String(key));
        }

        var masters = MasterKeys.Parse("the simulator", Encoding.ASCII.GetBytes(string.Join('\n', _masters)));
        _keys = KeysFile.Open(disk, masters, random.Fill)!;
        _masters.RemoveRange(1, _masters.Count - 1);
        return _keys.WrapFileSystem(disk);
    }

    /// <summary>The view of the disk with the keys of the last start.</summary>
    public IFileSystem Files => _keys!.WrapFileSystem(disk);

    /// <summary>Returns the plaintext of a file with encrypted pages, up to its first damaged page.</summary>
    public byte[] Decrypt(byte[] stored)
    {
        var copy = new SimDisk();
        copy.Put("file", stored);
        using IFile file = _keys!.WrapFileSystem(copy).Open("file", OpenMode.Read);
        byte[] plain = new byte[file.Length];
        try { return plain[..file.Read(0, plain)]; }
        catch (CorruptFileException damage) { return plain[..(int)damage.Offset]; }
    }
}
