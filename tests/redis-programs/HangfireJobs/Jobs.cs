namespace HangfireJobs;

/// <summary>The job that the workers run.</summary>
public static class Jobs
{
    /// <summary>Records that a job has run.</summary>
    public static void Run(int job)
    {
        string file = Environment.GetEnvironmentVariable("DONE")!;
        lock (typeof(Jobs)) { File.AppendAllText(file, $"{job}\n"); }
    }
}
