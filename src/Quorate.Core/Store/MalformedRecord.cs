namespace Quorate.Core;

/// <summary>
/// Recognizes the exceptions that a malformed record can cause. A state machine trusts its store and does not validate
/// records, so a malformed record causes the same exceptions as a bug. Code that passes untrusted records to a machine,
/// such as the records of a backup, uses this class to report such exceptions as invalid input.
/// </summary>
public static class MalformedRecord
{
    /// <summary>True if a malformed record can cause the exception. False for I/O errors.</summary>
    public static bool MayCause(Exception failure) => failure is InvalidDataException or InvariantException
        or ArgumentException or IndexOutOfRangeException or ArithmeticException or FormatException
        or KeyNotFoundException or NullReferenceException or NotSupportedException
        or (InvalidOperationException and not ObjectDisposedException);
}
