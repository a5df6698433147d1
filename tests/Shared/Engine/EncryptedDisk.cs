using System.Text;
using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Node.Encryption;

namespace Quorate.Fixtures;

/// <summary>Gives tests the encrypting view of a simulated disk.</summary>
internal static class EncryptedDisk
{
    /// <summary>Master keys that consist of these numbers.</summary>
    public static MasterKeys Masters(params byte[] numbers) => MasterKeys.Parse("a test", Encoding.ASCII.GetBytes(
        string.Join('\n', numbers.Select(static one => Convert.ToBase64String([.. Enumerable.Repeat(one, 32)])))));

    /// <summary>Returns the view. Its keys are stored elsewhere, so the disk has only the test's files.</summary>
    public static IFileSystem Of(SimDisk disk) =>
        KeysFile.Open(new SimDisk(), Masters(1), new Prng(1).Fill)!.WrapFileSystem(disk);
}
