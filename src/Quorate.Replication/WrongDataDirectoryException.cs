namespace Quorate.Replication;

/// <summary>
/// This node cannot use the data directory. For example, the directory belongs to another node, needs an encryption key
/// that was not given, or has a format that this build does not support. Its data remains intact.
/// </summary>
public sealed class WrongDataDirectoryException : IOException
{
    /// <summary>Creates the exception.</summary>
    public WrongDataDirectoryException(string message)
        : base(message)
    {
    }
}
