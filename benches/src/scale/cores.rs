//! A core for the thread that reads, and the others for all other threads of the process.

#[cfg(target_os = "linux")]
pub(super) use linux::Apart;
#[cfg(not(target_os = "linux"))]
pub(super) use other::Apart;

#[cfg(target_os = "linux")]
mod linux {
    use std::io;

    use rustix::io::Errno;
    use rustix::thread::{CpuSet, Pid, gettid, sched_getaffinity, sched_setaffinity};

    /// The cores of the process, split until this is dropped.
    pub struct Apart {
        reader: Pid,
        all: CpuSet,
        own: CpuSet,
        others: CpuSet,
    }

    impl Apart {
        /// Makes this thread the reader; none if there is one core only.
        pub fn begin() -> io::Result<Option<Self>> {
            let all = sched_getaffinity(None)?;
            let mut cores = (0..CpuSet::MAX_CPU).filter(|core| all.is_set(*core));
            let (Some(first), Some(_)) = (cores.next(), cores.next()) else {
                return Ok(None);
            };
            let (mut own, mut others) = (CpuSet::new(), all);
            own.set(first);
            others.unset(first);
            let apart = Self {
                reader: gettid(),
                all,
                own,
                others,
            };
            apart.bind().map(|()| Some(apart))
        }

        /// Puts each thread in its place. A new one begins on the cores of that which has started it.
        pub fn bind(&self) -> io::Result<()> {
            bind_all(|thread| match thread == self.reader {
                true => self.own,
                false => self.others,
            })
        }
    }

    impl Drop for Apart {
        fn drop(&mut self) {
            let _ = bind_all(|_| self.all);
        }
    }

    fn bind_all(cores: impl Fn(Pid) -> CpuSet) -> io::Result<()> {
        for entry in std::fs::read_dir("/proc/self/task")? {
            let number = entry?.file_name().to_string_lossy().parse().ok();
            let Some(thread) = number.and_then(Pid::from_raw) else {
                continue;
            };
            match sched_setaffinity(Some(thread), &cores(thread)) {
                // It has ended meanwhile.
                Ok(()) | Err(Errno::SRCH) => {}
                Err(error) => return Err(error.into()),
            }
        }
        Ok(())
    }
}

#[cfg(not(target_os = "linux"))]
mod other {
    use std::io;

    /// Threads are not bound to cores here.
    pub enum Apart {}

    impl Apart {
        pub fn begin() -> io::Result<Option<Self>> {
            Ok(None)
        }

        pub fn bind(&self) -> io::Result<()> {
            match *self {}
        }
    }
}
