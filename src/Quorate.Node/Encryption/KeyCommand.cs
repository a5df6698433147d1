using System.ComponentModel;
using System.Diagnostics;
using System.Security.Cryptography;
using System.Text;
using Quorate.Node.Files;

namespace Quorate.Node.Encryption;

/// <summary>
/// Runs the operator's program that prints encryption keys. The program runs without a shell, and with limits on its
/// running time and output size.
/// </summary>
internal static class KeyCommand
{
    private const int MaxStderrLength = 1000;
    private const int MaxAttempts = 4;

    // All attempts together must take longer than 2 s. Otherwise the server would exit so quickly that it reaches
    // systemd's limit of five starts within 10 s, after which systemd stops restarting it.
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    // How long output is read after the program has exited. A background child process may keep the pipes open.
    private static readonly TimeSpan OutputAfterExit = TimeSpan.FromSeconds(2);

    /// <summary>Loads keys, and makes up to four attempts if the failures are transient.</summary>
    /// <exception cref="MasterKeyException">The last attempt failed, or the settings are wrong.</exception>
    public static async Task<T> RetryAsync<T>(Func<T> load, CancellationToken stop)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                return load();
            }
            catch (MasterKeyException e) when (e.IsTransient && attempt < MaxAttempts)
            {
                await Task.Delay(RetryDelay, stop).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Runs the command and returns its standard output.</summary>
    /// <param name="flag">The setting that names the command, for messages.</param>
    /// <param name="command">The program and its arguments. Single or double quotes keep spaces in a word.</param>
    /// <param name="timeout">How long the program may run.</param>
    /// <exception cref="MasterKeyException">The program did not start, failed or exceeded a limit.</exception>
    public static byte[] Run(string flag, string command, TimeSpan timeout) =>
        Task.Run(() => RunAsync(flag, Split(flag, command), timeout, CancellationToken.None)).GetAwaiter().GetResult();

    /// <summary>
    /// The asynchronous form of <see cref="Run"/>, which takes the program and its arguments as a list.
    /// </summary>
    public static async Task<byte[]> RunAsync(
        string flag, List<string> words, TimeSpan timeout, CancellationToken cancellation)
    {
        string source = $"{flag}: '{words[0]}'"; // Arguments may contain tokens, so messages omit them.
        using Process process = Start(source, words);
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        deadline.CancelAfter(timeout);
        byte[] buffer = new byte[MasterKeys.MaxBytes + 1];
        try
        {
            process.StandardInput.Close();
            Task ended = AfterExitAsync(process, deadline.Token);
            Task<string> reason = ReadStderrAsync(process.StandardError.BaseStream, ended, deadline.Token);
            int length =
                await ReadAsync(process.StandardOutput.BaseStream, buffer, ended, deadline.Token).ConfigureAwait(false);
            if (length > MasterKeys.MaxBytes)
            {
                throw new MasterKeyException($"{source} printed more than {MasterKeys.MaxBytes} bytes.");
            }

            await process.WaitForExitAsync(deadline.Token).ConfigureAwait(false);
            if (process.ExitCode == 0) { return buffer[..length]; }
            string text = await reason.WaitAsync(deadline.Token).ConfigureAwait(false);
            throw MasterKeyException.Transient($"{source} failed with exit code {process.ExitCode}{text}");
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw MasterKeyException.Transient($"{source} did not finish within {(int)timeout.TotalSeconds} s.");
        }
        finally
        {
            await deadline.CancelAsync().ConfigureAwait(false);
            CryptographicOperations.ZeroMemory(buffer);
            KillIfRunning(process);
        }
    }

    /// <summary>Splits a command into words. A backslash is an ordinary character, as in Windows paths.</summary>
    public static List<string> Split(string flag, string command)
    {
        List<string> words = [];
        StringBuilder? word = null;
        char quote = '\0';
        foreach (char c in command + " ")
        {
            if (quote == '\0' && char.IsWhiteSpace(c))
            {
                if (word is not null) { words.Add(word.ToString()); }
                word = null;
                continue;
            }

            word ??= new StringBuilder();
            if (quote == '\0' && c is '"' or '\'') { quote = c; }
            else if (c == quote) { quote = '\0'; }
            else { word.Append(c); }
        }

        if (quote != '\0') { throw new MasterKeyException($"{flag} has a quote that is not closed."); }

        // Reject an environment assignment as the first word. Error messages show the first word, and the assigned
        // value may be a secret token.
        if (words is [var first, ..] && first.Split('/', '\\')[0].Contains('=', StringComparison.Ordinal))
        {
            throw new MasterKeyException(
                $"{flag} cannot begin with NAME=VALUE, because no shell runs it. Write 'env NAME=VALUE PROGRAM'.");
        }

        return words is [{ Length: > 0 }, ..] ? words : throw new MasterKeyException($"{flag} names no program.");
    }

    private static Process Start(string source, List<string> words)
    {
        var start = new ProcessStartInfo(words[0], words.Skip(1))
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        try
        {
            start.FileName = ProgramPath.Resolve(start.FileName);
            return Process.Start(start)!;
        }
        catch (Win32Exception e)
        {
            throw new MasterKeyException($"{source} cannot be started: {e.Message}");
        }
    }

    private static async Task AfterExitAsync(Process process, CancellationToken cancellation)
    {
        await process.WaitForExitAsync(cancellation).ConfigureAwait(false);
        await Task.Delay(OutputAfterExit, cancellation).ConfigureAwait(false);
    }

    // Reads until the buffer is full, the pipe is closed, or the program has ended.
    private static async Task<int> ReadAsync(Stream pipe, byte[] buffer, Task ended, CancellationToken cancellation)
    {
        int length = 0;
        while (length < buffer.Length)
        {
            Task<int> read = pipe.ReadAsync(buffer.AsMemory(length), cancellation).AsTask();
            await Task.WhenAny(read, ended).ConfigureAwait(false);
            cancellation.ThrowIfCancellationRequested();
            int count = read.IsCompleted ? await read.ConfigureAwait(false) : 0;
            if (count == 0) { break; }
            length += count;
        }

        return length;
    }

    // Returns the beginning of standard error as one line. The rest is read and discarded, so that the program does not
    // block on a full pipe.
    private static async Task<string> ReadStderrAsync(Stream errors, Task ended, CancellationToken cancellation)
    {
        byte[] buffer = new byte[MasterKeys.MaxBytes];
        try
        {
            int length = await ReadAsync(errors, buffer, ended, cancellation).ConfigureAwait(false);
            string line = string.Join(' ', Encoding.UTF8.GetString(buffer, 0, length)
                .Split(default(char[]), StringSplitOptions.RemoveEmptyEntries));
            while (length == buffer.Length)
            {
                length = await ReadAsync(errors, buffer, ended, cancellation).ConfigureAwait(false);
            }

            // The line is truncated between words, because RedactKeys would not recognize and redact half of a key.
            if (line.Length > MaxStderrLength) { line = line[..Math.Max(0, line.LastIndexOf(' ', MaxStderrLength))]; }
            return line.Length == 0 ? "." : $": {line}";
        }
        catch (Exception e) when (e is OperationCanceledException or IOException or ObjectDisposedException)
        {
            return ".";
        }
    }

    private static void KillIfRunning(Process process)
    {
        try
        {
            if (!process.HasExited) { process.Kill(entireProcessTree: true); }
        }
        catch (Exception e) when (e is InvalidOperationException or Win32Exception or AggregateException)
        {
            // The program has just ended, or runs as another user. The caller reports the original failure.
        }
    }
}
